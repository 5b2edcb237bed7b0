/**
 * Searches Ethereum's logs for the recipient and amount that version 1 of the bridge contract has paid under a
 * withdrawal's sequence number. Logs are read backwards from the newest finalized block, no further than needed.
 *
 * A lagging node omits logs, so a search that finds nothing is retried. The provider may also have pruned them, so
 * retries back off exponentially.
 */
import { codeOf } from "../errors.ts";
import type { PayoutChain } from "./payout-chain.ts";

export interface PayoutQuery {
  readonly sequence: bigint;
  /** No earlier block has the payout. */
  readonly lowestBlock: number;
}

interface Search extends PayoutQuery {
  /** The newest block that is still to be searched. Undefined before a pass. */
  cursor?: number | undefined;
  /** The pause after the next pass that finds nothing. */
  pauseMs: number;
  resumeAt: number;
}

/** Limits of one `step`: its requests, and the time after which it starts no more. Payouts go on between steps. */
const MAX_REQUESTS = 20;
const MAX_STEP_MS = 3_000;
/** About 100 MB. */
const MAX_FINGERPRINTS = 1_000_000;
const FIRST_PAUSE_MS = 10_000;
const MAX_PAUSE_MS = 3_600_000;
/** The delay after a request timed out. Each timeout delays payouts by 30 s, so the search must not retry at once. */
const RETRY_MS = 60_000;

export class PayoutSearch {
  readonly #chain: Pick<PayoutChain, "logs">;
  readonly #now: () => number;
  /**
   * The hash of each payout's recipient and amount, by sequence number. Includes payouts that nobody has asked about
   * yet: after a restart, validators ask page by page.
   */
  readonly #fingerprints = new Map<bigint, bigint>();
  #searches = new Map<bigint, Search>();

  constructor(chain: Pick<PayoutChain, "logs">, now: () => number) {
    this.#chain = chain;
    this.#now = now;
  }

  fingerprintOf(sequence: bigint): bigint | undefined {
    return this.#fingerprints.get(sequence);
  }

  /**
   * Runs the searches, within the limits above. All `queries` were paid by `finalBlock`. Never rejects: no payout
   * depends on it.
   */
  async step(queries: readonly PayoutQuery[], finalBlock: number): Promise<void> {
    if (this.#fingerprints.size > MAX_FINGERPRINTS) this.#fingerprints.clear();
    const searchOf = (query: PayoutQuery): Search =>
      this.#searches.get(query.sequence) ?? { ...query, pauseMs: FIRST_PAUSE_MS, resumeAt: this.#now() };
    this.#searches = new Map(queries.map((query) => [query.sequence, searchOf(query)]));
    const end = this.#now() + MAX_STEP_MS;
    for (let request = 0; request < MAX_REQUESTS && this.#now() < end; request++) {
      const now = this.#now();
      const due = [...this.#searches.values()].filter(
        ({ resumeAt, sequence }) => resumeAt <= now && !this.#fingerprints.has(sequence),
      );
      if (due.length === 0) return;
      await this.#request(due, finalBlock);
    }
  }

  async #request(due: readonly Search[], finalBlock: number): Promise<void> {
    const to = due.reduce((newest, { cursor = finalBlock }) => Math.max(newest, cursor), 0);
    const newestSearches = due.filter(({ cursor = finalBlock }) => cursor === to);
    const lowestBlock = newestSearches.reduce((low, search) => Math.min(low, search.lowestBlock), to);
    try {
      const { from, payouts } = await this.#chain.logs(lowestBlock, to);
      for (const [sequence, fingerprint] of payouts) this.#fingerprints.set(sequence, fingerprint);
      for (const search of due) {
        if ((search.cursor ?? finalBlock) < from) continue;
        if (from > search.lowestBlock) search.cursor = from - 1;
        else this.#endPass(search);
      }
    } catch (error) {
      if (codeOf(error) === "unreachable") for (const search of due) search.resumeAt = this.#now() + RETRY_MS;
      else for (const search of newestSearches) this.#endPass(search);
    }
  }

  #endPass(search: Search): void {
    search.cursor = undefined;
    search.resumeAt = this.#now() + search.pauseMs;
    search.pauseMs = Math.min(2 * search.pauseMs, MAX_PAUSE_MS);
  }
}
