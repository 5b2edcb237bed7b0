/** How much the server's counters have grown in the last second, and since they were reset. */
import { usedBytes } from "../../memory.ts";
import { runEvery } from "../../shared-timers.ts";
import type { ServerStats } from "../stats.ts";

const POLL_MS = 1000;

const difference = (after: Readonly<ServerStats>, before: Readonly<ServerStats>, factor = 1): ServerStats => {
  const grown = { ...after };
  for (const name of Object.keys(grown) as (keyof ServerStats)[]) grown[name] = (after[name] - before[name]) * factor;
  return grown;
};

export class CounterRates {
  readonly #stats: Readonly<ServerStats>;
  readonly #stopSampling: () => void;
  #atReset: Readonly<ServerStats>;
  #last: Readonly<ServerStats>;
  #lastAt = performance.now();
  #perSecond: ServerStats;
  #peakBytes = usedBytes();

  constructor(stats: Readonly<ServerStats>) {
    this.#stats = stats;
    this.#atReset = { ...stats };
    this.#last = { ...stats };
    this.#perSecond = difference(stats, stats);
    this.#stopSampling = runEvery(POLL_MS, () => this.#sample());
  }

  /** The growth since the last reset. */
  get total(): ServerStats {
    return difference(this.#stats, this.#atReset);
  }

  /** The growth per second, measured over the last second. */
  get perSecond(): Readonly<ServerStats> {
    return this.#perSecond;
  }

  /** The peak memory use, sampled once a second. */
  get peakBytes(): number {
    this.#peakBytes = Math.max(this.#peakBytes, usedBytes());
    return this.#peakBytes;
  }

  reset(): void {
    this.#atReset = { ...this.#stats };
    this.#peakBytes = usedBytes();
  }

  stop(): void {
    this.#stopSampling();
  }

  #sample(): void {
    const now = performance.now();
    this.#perSecond = difference(this.#stats, this.#last, 1000 / (now - this.#lastAt));
    this.#last = { ...this.#stats };
    this.#lastAt = now;
    this.#peakBytes = Math.max(this.#peakBytes, usedBytes());
  }
}
