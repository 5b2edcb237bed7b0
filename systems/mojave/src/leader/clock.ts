/**
 * The clock for block timestamps. Contracts depend on it, it never goes back, and a jump forward can't be undone. So a
 * jump of one machine's clock is ignored, unless another sequencer's clock agrees with it, as after all of them were
 * suspended.
 */
import type { Chain } from "@coracle/evm";
import type { Logger } from "@coracle/pod";

export interface ClockOptions {
  readonly chain: Chain;
  /** The clocks of other sequencers, in milliseconds since 1970. Empty if none can be asked. */
  readonly others: () => Promise<readonly number[]>;
  readonly wall?: () => number;
  readonly monotonic?: () => number;
  readonly logger: Logger;
}

/** Allows for headers having whole seconds, and for the time that answers take. */
const TOLERANCE_MS = 5_000;
/** The other sequencers are asked at most this often. */
const POLL_MS = 10_000;

export class ChainClock {
  readonly #options: ClockOptions;
  readonly #wall: () => number;
  readonly #monotonic: () => number;
  /**
   * The difference between the chain's time and the monotonic clock. Undefined before this process has seen a block;
   * until then, only the machine's clock is known.
   */
  #offset: number | undefined;
  #askedAt = Number.NEGATIVE_INFINITY;
  #isWallClockRejected = false;

  constructor(options: ClockOptions) {
    this.#options = options;
    this.#wall = options.wall ?? Date.now;
    this.#monotonic = options.monotonic ?? (() => performance.now());
    options.chain.subscribe(() => this.#onBlock());
  }

  /** The timestamp of the next block, in seconds since 1970. */
  async next(): Promise<bigint> {
    await this.#checkWallClock();
    const seconds = BigInt(Math.floor((this.#monotonic() + (this.#offset ?? this.#wallOffset)) / 1000));
    const parentTimestamp = this.#options.chain.head.timestamp;
    return seconds > parentTimestamp ? seconds : parentTimestamp + 1n;
  }

  get #wallOffset(): number {
    return this.#wall() - this.#monotonic();
  }

  /** Picks the wall clock's offset, or else the current one, if it agrees with the new block. Otherwise the block's. */
  #onBlock(): void {
    const chainOffset = Number(this.#options.chain.head.timestamp) * 1000 - this.#monotonic();
    const agreeingOffset = [this.#wallOffset, this.#offset].find(
      (offset) => offset !== undefined && Math.abs(offset - chainOffset) <= TOLERANCE_MS,
    );
    this.#offset = agreeingOffset ?? chainOffset;
  }

  async #checkWallClock(): Promise<void> {
    const { others, logger } = this.#options;
    const jumpMs = this.#wallOffset - (this.#offset ?? this.#wallOffset);
    if (Math.abs(jumpMs) <= TOLERANCE_MS) {
      this.#offset = this.#wallOffset;
      this.#isWallClockRejected = false;
      return;
    }
    if (this.#monotonic() - this.#askedAt < POLL_MS) return;
    this.#askedAt = this.#monotonic();
    const clocks = await others();
    const isConfirmed = clocks.length === 0 || clocks.some((time) => Math.abs(time - this.#wall()) <= TOLERANCE_MS);
    if (isConfirmed) this.#offset = this.#wallOffset;
    else if (!this.#isWallClockRejected)
      logger.warn("not using this machine's clock, because it differs from the chain and the other sequencers", {
        aheadSeconds: Math.round(jumpMs / 1000),
      });
    this.#isWallClockRejected = !isConfirmed;
  }
}
