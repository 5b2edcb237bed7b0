/** What a node polls its peers for besides blocks: pending transactions, finality, and the minimum tip. */
import { pause } from "@coracle/base/async";
import type { Bytes, Chain } from "@coracle/evm";
import { markFinality } from "../settlement/finality.ts";
import type { Source } from "./sources.ts";

const RETRY_MS = 1000;
/** How many transactions to add before other work gets a turn. Recovering the sender of each takes a while. */
const MAX_ADDED_AT_ONCE = 32;

/** Passes the source's waiting transactions to `keep` until its signal aborts. Never rejects. */
export async function followWaiting({ client, signal }: Source, keep: (raw: Bytes) => void): Promise<void> {
  for (let number = 0n; !signal.aborted;) {
    try {
      const { end, raw } = await client.waiting(number);
      for (const [index, each] of raw.entries()) {
        keep(each);
        if (index % MAX_ADDED_AT_ONCE === MAX_ADDED_AT_ONCE - 1) await new Promise((resolve) => setImmediate(resolve));
      }
      number = end;
    } catch {
      // Ignore the error: the request for blocks to the same source reports it.
      await pause(RETRY_MS, signal);
    }
  }
}

const POLL_MS = 2_000;

/** Polls peers for the block tags `safe` and `finalized` and adopts the first answer, until the signal aborts. */
export async function followFinality(
  chain: Chain,
  sources: () => readonly Source[],
  signal: AbortSignal,
): Promise<void> {
  // Reset both tags: a snapshot sets them to its newest block, and so did older versions.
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

const FIRST_POLL_MS = 100;

/** The minimum priority fee to suggest to wallets, polled from the first peer that answers. */
export class MinimumTip {
  /** In wei. */
  value = 0n;

  async follow(sources: () => readonly Source[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const peers = sources();
      for (const { client } of peers) {
        // A source of an older version refuses.
        const tip = await client.tip().catch(() => undefined);
        if (tip === undefined) continue;
        this.value = tip;
        break;
      }
      // The node is ready as soon as a source answers, so it must know the tip by then.
      await pause(peers.length > 0 ? POLL_MS : FIRST_POLL_MS, signal);
    }
  }
}
