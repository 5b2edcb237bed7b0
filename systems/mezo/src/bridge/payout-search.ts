/**
 * Finds out what a contract of the first version has paid under a number. Only its logs tell, and they are read back
 * from the newest final block, no further than needed. A lagging node leaves logs out, so a search that finds nothing
 * begins again.
 */
import type { PayoutChain } from "./payout-chain.ts";

export interface Sought {
  readonly sequence: bigint;
  /** No earlier block has the payout. */
  readonly floor: number;
}

/** Requests in one round. Payouts go on between the rounds. */
const MAX_REQUESTS = 20;
/** About 100 MB. */
const MAX_FOUND = 1_000_000;

export class PayoutSearch {
  readonly #chain: Pick<PayoutChain, "logs">;
  /** Also those that nobody has asked for yet: after a start, validators ask for one page after the other. */
  readonly #found = new Map<bigint, bigint>();
  /** For each number, the newest block that is still to be searched. */
  #cursors = new Map<bigint, number>();

  constructor(chain: Pick<PayoutChain, "logs">) {
    this.#chain = chain;
  }

  fingerprintOf(sequence: bigint): bigint | undefined {
    return this.#found.get(sequence);
  }

  /** Searches for a while. All of `sought` were paid by block `final`. */
  async step(sought: readonly Sought[], final: number): Promise<void> {
    if (this.#found.size > MAX_FOUND) this.#found.clear();
    const cursors = new Map(sought.map(({ sequence }) => [sequence, this.#cursors.get(sequence) ?? final]));
    this.#cursors = cursors;
    for (let request = 0; request < MAX_REQUESTS; request++) {
      const left = sought.filter(({ sequence }) => cursors.has(sequence) && !this.#found.has(sequence));
      const to = left.reduce((newest, { sequence }) => Math.max(newest, cursors.get(sequence) ?? 0), -1);
      const next = left.filter(({ sequence }) => cursors.get(sequence) === to);
      if (next.length === 0) return;
      const lowest = next.reduce((low, { floor }) => Math.min(low, floor), to);
      const { from, payouts } = await this.#chain.logs(lowest, to);
      for (const [sequence, fingerprint] of payouts) this.#found.set(sequence, fingerprint);
      for (const { sequence, floor } of left) {
        if ((cursors.get(sequence) ?? 0) < from) continue;
        if (from > floor) cursors.set(sequence, from - 1);
        else cursors.delete(sequence);
      }
    }
  }
}
