/**
 * The minimum fee rate that a full mempool demands, by Bitcoin Core's rule. After an eviction, new transactions must
 * pay more than the evicted ones did. Otherwise the same bytes would come and go for ever. Once a block has made room,
 * the minimum halves every twelve hours, and faster the emptier the pool is.
 */
const HALF_LIFE_SECONDS = 12 * 3600;
/** The minimum is recalculated at most this often. */
const STEP_SECONDS = 10;

export class RollingMinimum {
  readonly #incrementalRate: number;
  #rate = 0;
  #updated = 0;
  #blockSinceBump = true;

  constructor(incrementalRate: number) {
    this.#incrementalRate = incrementalRate;
  }

  /** Entries with this fee rate were evicted. */
  evicted(rate: number, now: number): void {
    const needed = rate + this.#incrementalRate;
    if (needed <= this.#rate) return;
    this.#rate = needed;
    this.#updated = now;
    this.#blockSinceBump = false;
  }

  blockConnected(now: number): void {
    if (!this.#blockSinceBump) this.#updated = now;
    this.#blockSinceBump = true;
  }

  /** In satoshis per 1000 virtual bytes; 0 while there is room. `fullness` says how full the pool is, from 0 to 1. */
  rate(fullness: number, now: number): number {
    if (this.#blockSinceBump && this.#rate > 0 && now >= this.#updated + STEP_SECONDS) {
      const halfLife =
        fullness < 1 / 4 ? HALF_LIFE_SECONDS / 4 : fullness < 1 / 2 ? HALF_LIFE_SECONDS / 2 : HALF_LIFE_SECONDS;
      this.#rate /= 2 ** ((now - this.#updated) / halfLife);
      this.#updated = now;
      if (this.#rate < this.#incrementalRate / 2) this.#rate = 0;
    }
    return this.#rate === 0 ? 0 : Math.max(Math.round(this.#rate), this.#incrementalRate);
  }
}
