/**
 * Wall-clock time that the other members confirm. Every clock is kept as its offset from this process's monotonic clock,
 * so a reading stays valid while time passes, and a jump of the own clock shows at once, without asking anybody.
 */
import type { LogClock, LogSink } from "../options.ts";
import type { ClusterTime } from "../types.ts";
import type { CallPeer } from "./peer-calls.ts";

/** Clocks agree if they differ by no more. A reading is dropped if its round trip takes longer. */
const TOLERANCE_MS = 1000;
const POLL_MS = 5000;
const POLL_IN_DOUBT_MS = 500;
const READING_TTL_MS = 3 * POLL_MS;

const agree = (a: number, b: number | undefined): boolean => b !== undefined && Math.abs(a - b) <= TOLERANCE_MS;

interface Dependencies {
  readonly clock: Pick<LogClock, "now">;
  readonly wallClock: () => number;
  readonly logger: Pick<LogSink, "warn">;
  readonly call: CallPeer;
  readonly others: () => readonly string[];
}

export class ClusterClock {
  readonly #deps: Dependencies;
  readonly #readings = new Map<string, { readonly offset: number; readonly at: number }>();
  /** The last offset on which a majority agreed. */
  #confirmed: number | undefined;
  #hasMajority = false;
  #polledAt = -Infinity;
  #wasOverruled = false;
  /** Every write asks for the time, so each millisecond is checked only once. */
  #checked: ClusterTime | undefined;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  time(): ClusterTime {
    const wall = this.#deps.wallClock();
    if (wall === this.#checked?.nowMs) return this.#checked;
    const now = this.#deps.clock.now();
    const witnesses = this.#readings.size;
    this.#checked = agree(wall - now, this.#confirmed) ? { nowMs: wall, isConfirmed: true, witnesses } : undefined;
    if (this.#checked) return this.#checked;
    // If nothing says who is right, take the earliest clock: what has expired can't be brought back.
    const offset = this.#confirmed ?? Math.min(wall - now, ...this.#offsets);
    return { nowMs: Math.round(now + offset), isConfirmed: this.#hasMajority, witnesses };
  }

  tick(): void {
    const now = this.#deps.clock.now();
    if (now - this.#polledAt < (agree(this.#ownOffset, this.#confirmed) ? POLL_MS : POLL_IN_DOUBT_MS)) return;
    this.#polledAt = now;
    for (const [peer, { at }] of this.#readings) if (now - at > READING_TTL_MS) this.#readings.delete(peer);
    const others = this.#deps.others();
    // A member that is left alone for good has only its own clock.
    if (others.length + this.#readings.size === 0) this.#confirmed = undefined;
    this.#vote();
    for (const peer of others) void this.read(peer);
  }

  async read(peer: string): Promise<void> {
    const { clock, call } = this.#deps;
    const askedAt = clock.now();
    const wall = await call(peer, "clock", undefined, TOLERANCE_MS);
    const at = clock.now();
    if (typeof wall !== "number" || at - askedAt > TOLERANCE_MS) return;
    this.#readings.set(peer, { offset: wall - (askedAt + at) / 2, at });
    this.#vote();
  }

  #vote(): void {
    this.#checked = undefined;
    const own = this.#ownOffset;
    const all = [own, ...this.#offsets];
    const votesFor = (offset: number) => all.filter((other) => agree(offset, other)).length;
    const winner = all.find((offset) => votesFor(offset) > Math.max(1, all.length / 2));
    this.#hasMajority = winner !== undefined;
    this.#confirmed = winner ?? this.#confirmed;
    const aheadMs = Math.round(own - (this.#confirmed ?? Math.min(...all)));
    const isOverruled = !agree(aheadMs, 0);
    if (isOverruled && !this.#wasOverruled)
      this.#deps.logger.warn({ aheadMs }, "the other members don't confirm this node's clock, so it is not used");
    this.#wasOverruled = isOverruled;
  }

  get #ownOffset(): number {
    return this.#deps.wallClock() - this.#deps.clock.now();
  }

  get #offsets(): number[] {
    return Array.from(this.#readings.values(), ({ offset }) => offset);
  }
}
