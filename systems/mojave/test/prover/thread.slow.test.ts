import { toHex } from "@coracle/evm";
import { afterAll, beforeAll, expect, it } from "vitest";
import { encodeBatch } from "../../src/batch/batch.ts";
import { ExecutionThread } from "../../src/prover/thread.ts";
import { config, rollup } from "./support.ts";

let site: Awaited<ReturnType<typeof rollup>>;
beforeAll(async () => {
  site = await rollup();
  site.batches(1);
});
afterAll(() => site.close());

it("the prover's worker thread executes a batch, also after an invalid or aborted one", async () => {
  const thread = new ExecutionThread();
  const { signal } = new AbortController();
  const [[, expected]] = site.term.records.list("batch/");
  const witness = site.witnessOf(1n);
  const right = { number: 1n, witness, config };
  const wrong = { ...right, witness: await site.blocksAlone({ first: 1n }) };
  await expect(thread.execute(wrong, signal)).rejects.toThrow("lacks");
  const breaking = new AbortController();
  const broken = thread.execute(right, breaking.signal);
  breaking.abort(new Error("broken off"));
  await expect(broken).rejects.toThrow("broken off");
  // The second run uses the same thread again.
  for (let turn = 0; turn < 2; turn++)
    expect(toHex(encodeBatch(await thread.execute(right, signal)))).toBe(toHex(expected));
  await thread.stop();
}, 60_000);
