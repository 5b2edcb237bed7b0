/** Keeps a node's mempool in sync with that of the sequencers. */
import { pause } from "@coracle/base/async";
import type { Bytes } from "@coracle/evm";
import type { Source } from "./sources.ts";

const RETRY_MS = 1000;
/** How many transactions to add before other work gets a turn. Recovering the sender of each takes a while. */
const TOGETHER = 32;

/** Passes the source's waiting transactions to `keep` until its signal aborts. Never rejects. */
export async function followWaiting({ client, signal }: Source, keep: (raw: Bytes) => void): Promise<void> {
  for (let number = 0n; !signal.aborted; ) {
    try {
      const { end, raw } = await client.waiting(number);
      for (const [index, each] of raw.entries()) {
        keep(each);
        if (index % TOGETHER === TOGETHER - 1) await new Promise((resolve) => setImmediate(resolve));
      }
      number = end;
    } catch {
      // Ignore the error: the request for blocks to the same source reports it.
      await pause(RETRY_MS, signal);
    }
  }
}
