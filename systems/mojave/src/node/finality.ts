import { pause } from "@coracle/base/async";
import type { Chain } from "@coracle/evm";
import { markFinality } from "../settlement/finality.ts";
import type { Source } from "./sources.ts";

const POLL_MS = 2_000;

/** Polls peers for the block tags `safe` and `finalized` and adopts the first answer, until the signal aborts. */
export async function followFinality(
  chain: Chain,
  sources: () => readonly Source[],
  signal: AbortSignal,
): Promise<void> {
  // A copy of a chain marks its newest block, and so did older versions.
  markFinality(chain, { safe: 0n, finalized: 0n });
  while (!signal.aborted) {
    for (const { client } of sources()) {
      // A source of an older version refuses. A full disk is reported where blocks are added.
      const marked = client.finality().then((finality) => markFinality(chain, finality));
      if (await marked.then(() => true).catch(() => false)) break;
    }
    await pause(POLL_MS, signal);
  }
}
