/**
 * The time after a switchover in which the former primary relays clients. Nothing tells a pod when all nodes have
 * updated a Service, so the first half only waits for that. In the second, connections are closed at harmless moments.
 *
 * Even an idle connection can close just as its client sends a command. A worker such as Celery's then drops all its
 * connections, and with them a job that it has popped but not recorded, or that is just being popped. So the order is:
 * fetchers, which are the connections that block, then the others, then subscribers. A fetcher goes between two pops,
 * and its worker then has no job to lose.
 *
 * A slow successor must finish with all relayed clients before any connects again. Otherwise the first bury it, and the
 * time runs out for the others' replies. So each one's last reply is held back until then.
 */
import type { Duplex } from "node:stream";
import { setImmediate as afterInput } from "node:timers/promises";
import { areGivingUp } from "@coracle/base/accept";
import { pause } from "@coracle/base/async";
import { cpuPressure } from "@coracle/base/cpu-pressure";
import { isSubscribed } from "../session/channels.ts";
import { type Session, stopMessages } from "../session/session.ts";
import { saveSession } from "./moved-session.ts";
import { PROBE_NAME } from "./probe-name.ts";
import { Relay } from "./relay.ts";
import type { Tunnel } from "./tunnel.ts";

/** A connection, as a switchover needs it. */
export interface MovableConnection {
  readonly session: Session;
  /** Whether a command is under way that will end by itself, unlike a blocked one. */
  readonly isExecuting: boolean;
  /** Whether all requests are answered, and no transaction has begun. */
  readonly isAtRest: boolean;
  /** Goes on after `Switchover.park`. */
  resume(): void;
  /** Gives up the socket, with the requests that were read from it. Undefined if those can't be sent again. */
  detach(): { readonly socket: Duplex; readonly unanswered: readonly Buffer[] } | undefined;
  retire(): void;
  destroy(): void;
}

const CHECK_MS = 50;
/** A client that the Service still leads here is not sent away more often than this. */
const MIN_RELAY_MS = 1000;
/** How long a client may take to come back, and so to show that the Service still leads here. */
const RECONNECT_MS = 500;
/** The successor is slow if this member is starved, or if moving the waiting connections takes so long. */
const SLOW_MOVE_MS = 1000;
/** Fewer clients bury nobody. */
const MIN_HELD_RELAYS = 32;
/** Last replies are held until no relay has come to rest for this long. The remaining ones are probably blocked. */
const STALLED_MS = 3000;
/** One round of everybody's commands takes longer with more clients. */
const STALLED_MS_PER_RELAY = 3;
/** While relays still come to rest, a drain lasts up to this much longer. Retiring them would cut transactions. */
const OVERTIME_MS = 8000;
/** For the replies that are due when the time is up. A client that loses one may send its write again. */
const LAST_REPLIES_MS = 5000;
/** Between the last fetcher and the others, and between those and the subscribers. */
const STAGGER_MS = 1000;
/** A fetcher may block for ever. With the default duration, this leaves the others and the subscribers a second each. */
const MAX_FETCHERS_SHARE = 0.3;
/** So many connections move in one round trip. That doubles, unless it took `QUICK_MS` and clients give up. */
const MIN_MOVES = 8;
/** The successor sets them up in one turn. */
const MAX_MOVES = 192;
const QUICK_MS = 50;
const MAX_SESSION_BYTES = 2 * 1024 * 1024;

/** Destroys those whose clients gave up waiting, and so have probably sent their commands again. Returns the others. */
export function dropAbandoned(connections: readonly MovableConnection[]): MovableConnection[] {
  for (const connection of connections) if (connection.session.hasLeft) connection.destroy();
  return connections.filter(({ session }) => !session.hasLeft);
}

export class Drain {
  readonly #tunnel: Tunnel;
  readonly #relays = new Set<Relay>();
  #waiting: MovableConnection[] = [];
  readonly #closesFrom: number;
  /** When connections that are no fetchers may close, as far as is known yet, and at the latest. */
  #othersCloseFrom: number;
  readonly #fetchersDueAt: number;
  #endsAt: number;
  /** When a relay was last open that is no subscriber's. */
  #othersSeenAt = 0;
  #endsWhenUnused = false;
  #isMoving = false;
  #stopsAt = Number.POSITIVE_INFINITY;
  #isSlow = cpuPressure.isStarved;
  /** Set while last replies are held. */
  #held: { readonly count: number; readonly changedAt: number } | undefined;
  readonly #onStorm: () => void;
  #leftCount = 0;
  #isStorm = false;

  /** Calls `onStorm` once if many clients give up waiting. */
  constructor(tunnel: Tunnel, durationMs: number, onStorm: () => void) {
    this.#onStorm = onStorm;
    this.#tunnel = tunnel;
    this.#closesFrom = performance.now() + durationMs / 2;
    this.#othersCloseFrom = this.#closesFrom;
    this.#fetchersDueAt = this.#closesFrom + durationMs * MAX_FETCHERS_SHARE;
    this.#endsAt = performance.now() + durationMs;
  }

  /** Relays the connection, or else destroys it. A subscriber moves at once, since it misses messages until then. */
  add(connection: MovableConnection): void {
    if (isSubscribed(connection.session) || connection.session.name === PROBE_NAME) this.#move(connection);
    else this.#waiting.push(connection);
    if (!this.#isMoving) void this.#moveWaiting();
  }

  /**
   * Goes at the successor's pace. If a starved one got all clients at once, it would work for seconds on commands that
   * have timed out meanwhile. Here, a client that gives up costs it nothing.
   */
  async #moveWaiting(): Promise<void> {
    this.#isMoving = true;
    const slowFrom = performance.now() + SLOW_MOVE_MS;
    for (let count = MIN_MOVES; this.#waiting.length > 0;) {
      const startedAt = performance.now();
      for (const connection of this.#waiting.splice(0, count)) this.#move(connection);
      await this.#tunnel.roundTrip();
      const now = performance.now();
      const isQuick = now - startedAt < QUICK_MS;
      if (!isQuick && now >= slowFrom) this.#isSlow = true;
      if (!isQuick) this.#waiting = this.withoutAbandoned(this.#waiting);
      count = isQuick || !this.#isStorm || now >= this.#closesFrom ? Math.min(2 * count, MAX_MOVES) : MIN_MOVES;
    }
    this.#isMoving = false;
  }

  withoutAbandoned(connections: readonly MovableConnection[]): MovableConnection[] {
    const staying = dropAbandoned(connections);
    this.#leftCount += connections.length - staying.length;
    if (!this.#isStorm && areGivingUp(this.#leftCount, this.#leftCount + staying.length + this.#relays.size)) {
      this.#isStorm = true;
      this.#onStorm();
    }
    return staying;
  }

  #move(connection: MovableConnection): void {
    if (!this.#relay(connection)) connection.destroy();
  }

  #relay(connection: MovableConnection): boolean {
    const { session } = connection;
    if (this.#tunnel.isClosed || session.transaction.sizeBytes > MAX_SESSION_BYTES) return false;
    const saved = Buffer.from(JSON.stringify(saveSession(session)));
    const detached = saved.length <= MAX_SESSION_BYTES && connection.detach();
    if (!detached) return false;
    stopMessages(session);
    session.transaction.end();
    const closesFrom = Math.max(this.#closesFrom, performance.now() + MIN_RELAY_MS);
    const relay = new Relay(detached.socket, detached.unanswered, this.#tunnel.open(saved), closesFrom);
    relay.isFetcher = session.client.isFetcher;
    this.#relays.add(relay);
    return true;
  }

  /** For a member that is stopping: ends by this time, or once no client comes any more. */
  hurry(deadline: number): void {
    this.#endsAt = Math.min(this.#endsAt, deadline);
    this.#stopsAt = deadline;
    this.#endsWhenUnused = true;
  }

  /** Resolves when no more clients should be added. Calls `onClosing` once idle ones may close, unless it ends before. */
  async run(onClosing: () => void): Promise<void> {
    let usedAt: number | undefined;
    while (!this.#tunnel.isClosed && performance.now() < this.#endsAt) {
      const now = await this.#check();
      if (now < this.#othersCloseFrom) continue;
      if (usedAt === undefined) onClosing();
      if (usedAt === undefined || this.#relays.size > 0 || this.#isMoving) usedAt = now;
      if (this.#endsWhenUnused && now - usedAt >= RECONNECT_MS) return;
    }
  }

  /** Ends the connections that never came to rest. */
  async close(): Promise<void> {
    for (const connection of this.#waiting.splice(0)) this.#move(connection);
    const startedAt = performance.now();
    while (this.#held && performance.now() < Math.min(startedAt + OVERTIME_MS, this.#stopsAt + LAST_REPLIES_MS / 2))
      await this.#check();
    const deadline = Math.min(startedAt + OVERTIME_MS, Math.max(this.#stopsAt, startedAt)) + LAST_REPLIES_MS;
    while (this.#relays.size > 0 && performance.now() < deadline) {
      // Again and again, since a command may have been about to block.
      for (const relay of this.#closable()) relay.retire();
      await this.#check();
    }
    this.#release();
    this.#tunnel.close();
  }

  async #check(): Promise<number> {
    await pause(CHECK_MS);
    // After a wait for the CPU, timers run before the sockets are read, and every client would seem quiet.
    await afterInput();
    const now = performance.now();
    for (const relay of this.#relays) if (relay.isClosed) this.#relays.delete(relay);
    this.#waitForFetchers(now);
    if (this.#isSlow && now >= this.#closesFrom) this.#holdLastReplies(now);
    if (!this.#held) for (const relay of this.#closable()) relay.closeIfQuiet(now);
    return now;
  }

  #waitForFetchers(now: number): void {
    const relays = [...this.#relays];
    if (!relays.some(({ isFetcher }) => isFetcher)) return;
    this.#othersCloseFrom = Math.max(this.#closesFrom, Math.min(now + STAGGER_MS, this.#fetchersDueAt));
    for (const relay of relays) if (!relay.isFetcher) relay.keepOpenUntil(this.#othersCloseFrom);
  }

  /** First those of the fetchers, which must be gone before the others' turn, and then those of all. */
  #holdLastReplies(now: number): void {
    const isFetchersTurn = now < this.#othersCloseFrom;
    const relays = [...this.#relays].filter(({ isFetcher }) => isFetcher || !isFetchersTurn);
    const count = relays.filter(({ hasLeftPrimary }) => hasLeftPrimary).length;
    if (count !== this.#held?.count) this.#held = { count, changedAt: now };
    const isWorthIt = !this.#isStorm && relays.length + this.#waiting.length >= MIN_HELD_RELAYS;
    const isBusy = this.#isMoving || relays.some((relay) => relay.isBusy);
    const stalledAt = this.#held.changedAt + STALLED_MS + STALLED_MS_PER_RELAY * relays.length;
    const endsAt = isFetchersTurn ? Math.min(stalledAt, this.#fetchersDueAt - STAGGER_MS) : stalledAt;
    if (isWorthIt && isBusy && now < endsAt) for (const relay of relays) relay.holdLastReply();
    else {
      this.#release();
      this.#isSlow = isFetchersTurn;
    }
  }

  #release(): void {
    this.#held = undefined;
    for (const relay of this.#relays) relay.release();
  }

  #closable(): Iterable<Relay> {
    const others = [...this.#relays].filter(({ isSubscriber }) => !isSubscriber);
    if (others.length > 0) this.#othersSeenAt = performance.now();
    return performance.now() - this.#othersSeenAt < STAGGER_MS ? others : this.#relays;
  }
}
