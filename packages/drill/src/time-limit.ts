/** How long a drill's clients wait, and how long they pause after failures. Both follow the measured round trip. Pure. */
import type { Access } from "./plugin.ts";

type Measured = Pick<Access, "roundTripMs" | "raisedLimitMs">;

/** Assumed until it is measured. A forwarded port and a TLS handshake may take seconds. */
export const UNMEASURED_ROUND_TRIP_MS = 5000;
const ROUND_TRIPS_PER_LIMIT = 3;
/** @limit drills: a drill client's longest timeout | the call counts as unanswered */
const MAX_LIMIT_MS = 30_000;
const FIRST_BACKOFF_MS = 25;
/** A longer pause would count as downtime of a quick service. */
const QUICK_BACKOFF_MS = 50;
/** In a long outage the pause keeps growing, which leaves members that start the CPU time for it. */
const BACKOFF_PER_FAILURE_MS = 5;
const OUTAGE_BACKOFF_MS = 1000;

/** The time limit of a call, including its connection. Ask again for each, since the round trip changes. */
export const timeLimitMs = ({ roundTripMs = 0, raisedLimitMs = 0 }: Measured, atLeastMs = 1000): number =>
  Math.max(atLeastMs, raisedLimitMs, Math.min(MAX_LIMIT_MS, Math.ceil(ROUND_TRIPS_PER_LIMIT * roundTripMs)));

/** A member that has the CPU time it needs answers within this. */
const QUICK_ROUND_TRIP_MS = 100;
const MAX_SLOWNESS = 4;

/** By how much the waits for a service are stretched. Starved members take a minute to start, and are not broken for that. */
export const slownessOf = ({ roundTripMs = 0 }: Measured): number =>
  Math.min(MAX_SLOWNESS, Math.max(1, Math.floor(roundTripMs / QUICK_ROUND_TRIP_MS)));

/** An election may take twice as long as the one before it, and may have to be repeated. */
const DOWNTIMES_PER_WAIT = 4;

/** The timeout of each wait, for a service that has been away for so long. Its elections may simply be slow. */
export const timeoutAfter = (downtimeMs: number, timeoutMs: number): number =>
  Math.min(MAX_SLOWNESS * timeoutMs, Math.max(timeoutMs, DOWNTIMES_PER_WAIT * downtimeMs));

/** A failover that is over by then needs no longer limits. */
const SILENCE_MS = 3000;
/** Timers are not exact. */
const TIMED_OUT_SHARE = 0.9;

/**
 * Doubles the time limit while all calls time out, and halves it again while answers are quick. A starved server accepts
 * connections later than impatient clients give them up, so it would serve only those that have left.
 */
export class AdaptiveLimit {
  readonly #access: Measured;
  #answeredAt = 0;
  #changedAt = 0;

  constructor(access: Measured) {
    this.#access = access;
  }

  noteAnswer(calledAt: number, now: number): void {
    const { raisedLimitMs } = this.#access;
    this.#answeredAt = now;
    if (raisedLimitMs === undefined) return;
    if (now - calledAt > raisedLimitMs / 4) this.#changedAt = now;
    if (now - this.#changedAt < SILENCE_MS) return;
    const usualMs = timeLimitMs({ roundTripMs: this.#access.roundTripMs });
    this.#change(raisedLimitMs / 2 > usualMs ? Math.ceil(raisedLimitMs / 2) : undefined, now);
  }

  noteFailure(calledAt: number, now: number): void {
    const limitMs = timeLimitMs(this.#access);
    const hasTimedOut = calledAt >= this.#changedAt && now - calledAt >= TIMED_OUT_SHARE * limitMs;
    if (hasTimedOut && now - this.#answeredAt > SILENCE_MS) this.#change(Math.min(MAX_LIMIT_MS, 2 * limitMs), now);
  }

  #change(limitMs: number | undefined, now: number): void {
    this.#access.raisedLimitMs = limitMs;
    this.#changedAt = now;
  }
}

/** The pause after so many failures. Clients that reconnect at once slow the others down. `random` is in [0, 1). */
export function backoffMs(failuresInARow: number, { roundTripMs = 0 }: Measured, random: number): number {
  if (failuresInARow === 0) return 0;
  const outageMs = Math.min(OUTAGE_BACKOFF_MS, BACKOFF_PER_FAILURE_MS * failuresInARow);
  const ceilingMs = Math.max(QUICK_BACKOFF_MS, roundTripMs, outageMs);
  const longestMs = Math.min(FIRST_BACKOFF_MS * 2 ** (failuresInARow - 1), ceilingMs);
  return Math.max(FIRST_BACKOFF_MS, (longestMs * (1 + random)) / 2);
}

/** The default drill does not measure downtimes exactly, so its clients back off as if they had failed more often. */
const LIGHT_FAILURE_WEIGHT = 4;

/** Like `backoffMs`, for a light load. That also rests for two round trips, so it shrinks on a machine short of CPU time. */
export const lightPauseMs = (failuresInARow: number, measured: Measured, random: number): number =>
  Math.max(backoffMs(LIGHT_FAILURE_WEIGHT * failuresInARow, measured, random), 2 * (measured.roundTripMs ?? 0));

/** The pauses above are made for this many clients. */
const USUAL_CLIENTS = 16;

/**
 * Spreads the retries of more clients over a longer time. Otherwise they fill a server's accept queue with connections
 * that they have given up before it gets to them, and the outage never ends.
 */
export const crowdFactor = (clients: number, random: number): number =>
  1 + 2 * random * Math.max(0, clients / USUAL_CLIENTS - 1);
