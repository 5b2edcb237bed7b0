import type { Chain } from "@coracle/evm";

/** When the last block came, by the monotonic clock. Before the first block, when this object was created. */
export class BlockTimer {
  readonly #now: () => number;
  readonly stop: () => void;
  #lastAt: number;

  constructor(chain: Chain, now: () => number = () => performance.now()) {
    this.#now = now;
    this.#lastAt = now();
    this.stop = chain.subscribe(() => {
      this.#lastAt = now();
    });
  }

  get lastAt(): number {
    return this.#lastAt;
  }

  get sinceMs(): number {
    return this.#now() - this.#lastAt;
  }
}
