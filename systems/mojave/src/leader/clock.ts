/**
 * The clock for block timestamps. Contracts depend on it, it never goes back, and a jump forward can't be undone. So the
 * chain's time runs on from the last block, and jumps only to a time that two clocks have reached: of this machine, of
 * other sequencers, or of Bitcoin's newest block. A start after an outage is such a jump too.
 *
 * Silence confirms nothing. But the last sequencer must get over a real outage, so while no other answers, the chain
 * catches up at twice the speed. A clock that is wrong for an hour then costs an hour at most, however wrong it is.
 */
import type { Chain } from "@coracle/evm";
import type { Logger } from "@coracle/pod";

export interface ClockOptions {
  readonly chain: Chain;
  /** The clocks of other sequencers, in milliseconds since 1970. Empty if none can be asked. */
  readonly others: () => Promise<readonly number[]>;
  /** The time of Bitcoin's newest block, likewise. Undefined if it can't be asked. */
  readonly bitcoin?: (() => Promise<number | undefined>) | undefined;
  /** The longest jump that is believed while no other sequencer answers. */
  readonly maxJumpMs: number;
  readonly wall?: () => number;
  readonly monotonic?: () => number;
  readonly logger: Logger;
}

/** Allows for headers having whole seconds, and for the time that answers take. */
const TOLERANCE_MS = 5_000;
/** The other sequencers are asked at most this often. */
const POLL_MS = 5_000;
/** After a power cut, the other sequencers get this long to start before the chain catches up without them. */
const SILENCE_MS = 60_000;

export class ChainClock {
  readonly #options: ClockOptions;
  readonly #wall: () => number;
  readonly #monotonic: () => number;
  /** The difference between the chain's time and the monotonic clock. Undefined until a block is seen or made. */
  #offset: number | undefined;
  #askedAt = Number.NEGATIVE_INFINITY;
  #lastTimestamp: bigint | undefined;
  #silentSince: number | undefined;
  #isWallClockRejected = false;

  constructor(options: ClockOptions) {
    this.#options = options;
    this.#wall = options.wall ?? Date.now;
    this.#monotonic = options.monotonic ?? (() => performance.now());
    options.chain.subscribe(() => this.#onBlock());
  }

  /** The timestamp of the next block, in seconds since 1970. */
  async next(): Promise<bigint> {
    this.#offset = await this.#nextOffset(this.#offset ?? this.#headOffset);
    const seconds = BigInt(Math.floor((this.#monotonic() + this.#offset) / 1000));
    const parentTimestamp = this.#options.chain.head.timestamp;
    this.#lastTimestamp = seconds > parentTimestamp ? seconds : parentTimestamp + 1n;
    return this.#lastTimestamp;
  }

  get #wallOffset(): number {
    return this.#wall() - this.#monotonic();
  }

  get #headOffset(): number {
    return Number(this.#options.chain.head.timestamp) * 1000 - this.#monotonic();
  }

  /** Picks the wall clock's offset, or else the current one, if it agrees with the new block. Otherwise the block's. */
  #onBlock(): void {
    const chainOffset = this.#headOffset;
    const agreeingOffset = [this.#wallOffset, this.#offset].find(
      (offset) => offset !== undefined && Math.abs(offset - chainOffset) <= TOLERANCE_MS,
    );
    this.#offset = agreeingOffset ?? chainOffset;
    // Another sequencer has made this block, so the silence is over.
    if (this.#options.chain.head.timestamp !== this.#lastTimestamp) this.#silentSince = undefined;
  }

  async #nextOffset(offset: number): Promise<number> {
    const { others, bitcoin, chain, maxJumpMs } = this.#options;
    // Read once: the machine's clock may jump while the others are asked.
    const wallOffset = this.#wallOffset;
    const agrees = (other: number) => Math.abs(other - wallOffset) <= TOLERANCE_MS;
    if (agrees(offset)) return this.#accept(wallOffset);
    // The genesis' time says nothing about the present.
    const isFirstBlock = chain.head.number === 0n;
    const [now, askedAt] = [this.#monotonic(), this.#askedAt];
    if (now - askedAt < POLL_MS && !isFirstBlock) return offset;
    this.#askedAt = now;
    const offsets = (await others()).map((time) => time - this.#monotonic());
    const isSilent = offsets.length === 0;
    if (isSilent ? isFirstBlock || wallOffset - offset <= maxJumpMs : offsets.some(agrees))
      return this.#accept(wallOffset);
    this.#reject(wallOffset - offset);
    this.#silentSince = isSilent ? (this.#silentSince ?? now) : undefined;
    const gainMs = Math.max(0, now - Math.max(askedAt, (this.#silentSince ?? now) + SILENCE_MS));
    const bitcoinOffset = ((await bitcoin?.()) ?? 0) - this.#monotonic();
    const [, secondLatest = offset] = [wallOffset, bitcoinOffset, ...offsets].sort((a, b) => b - a);
    return Math.max(offset, secondLatest, Math.min(offset + gainMs, wallOffset));
  }

  #accept(wallOffset: number): number {
    this.#isWallClockRejected = false;
    this.#silentSince = undefined;
    return wallOffset;
  }

  #reject(aheadMs: number): void {
    if (this.#isWallClockRejected) return;
    this.#isWallClockRejected = true;
    this.#options.logger.warn(
      "not using this machine's clock: it differs from the chain, and no sequencer confirms it",
      {
        aheadSeconds: Math.round(aheadMs / 1000),
      },
    );
  }
}
