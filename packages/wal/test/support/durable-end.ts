import { DurableEnd } from "../../src/durable-end.ts";

/** Makes a closed log look as if the records after `index` had never been acknowledged. */
export async function markDurableEnd(dir: string, index: number): Promise<void> {
  const mark = await DurableEnd.open(dir);
  await mark.lower(index);
  await mark.close();
}
