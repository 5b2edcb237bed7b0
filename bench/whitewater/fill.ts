/** Fills whitewater with keys of one size. */
import { defer } from "../harness/cleanup.ts";
import { inParallel } from "../harness/measure.ts";
import { bytesField, Caller, putOf } from "./load.ts";

const KEY_BYTES = 30;
/** What the quota counts for a revision, besides its key and its value. */
const REVISION_BYTES = 64;

/** How many keys with values of `bytes` nearly reach the quota. */
export const keysForQuota = (quotaMib: number, bytes: number): number =>
  Math.floor((0.99 * quotaMib * 2 ** 20) / (KEY_BYTES + bytes + REVISION_BYTES));

export async function fill(etcdAddress: string, keys: number, bytes: number): Promise<void> {
  const port = Number(etcdAddress.split(":").at(-1));
  const value = Buffer.alloc(bytes, "v");
  const keysAtOnce = Math.min(128, Math.ceil(30_000 / bytes));
  let next = 0;
  const nextPut = () => bytesField(2, bytesField(2, putOf(String(next++).padStart(KEY_BYTES, "k"), value)));
  await inParallel(8, async () => {
    const caller = await Caller.open(port, "/etcdserverpb.KV/Txn");
    defer(() => caller.close());
    while (next < keys) {
      const puts = Array.from({ length: Math.min(keysAtOnce, keys - next) }, nextPut);
      if (!(await caller.ask(Buffer.concat(puts)))) throw new RangeError(`A write was refused at ${next} keys.`);
    }
  });
}
