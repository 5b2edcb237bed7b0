// The rate limiter's fallback: token buckets that are counted in this process, without Redis.

import { type TokenResult, takeTokens } from "./bucket.ts";
import type { BucketCharge, BucketStore } from "./types.ts";

const MAX_KEYS = 50_000;

/** The rate limiter's token buckets in this process's memory. */
export interface LocalStore extends BucketStore {
  drawNow(charges: readonly BucketCharge[]): TokenResult[];
  /** Copies the state from another store, so that a switch between stores doesn't refill every bucket. */
  copyState(charges: readonly BucketCharge[], draws: readonly TokenResult[]): void;
  readonly size: number;
}

/**
 * Full buckets are dropped, since they are the same as unknown ones. At the limit, the bucket that was unused for
 * longest is dropped, even if it is not full. An attacker with 50,000 addresses can get new buckets this way. That does
 * less harm than unlimited memory, or than refusing all new clients.
 */
export function createLocalStore(now: () => number, limit: number = MAX_KEYS): LocalStore {
  /** When each bucket will be full, in the order of their last use. */
  const fullAt = new Map<string, number>();

  const keep = (key: string, at: number, nowMs: number): void => {
    fullAt.delete(key);
    if (at <= nowMs) return;
    fullAt.set(key, at);
    if (fullAt.size <= limit) return;
    const [oldest] = fullAt.keys();
    if (oldest !== undefined) fullAt.delete(oldest);
  };
  const copyState: LocalStore["copyState"] = (charges, draws) => {
    const nowMs = now();
    for (const [index, { key }] of charges.entries()) keep(key, nowMs + (draws[index]?.fullInMs ?? 0), nowMs);
  };
  const drawNow = (charges: readonly BucketCharge[]): TokenResult[] => {
    const nowMs = now();
    const draws = takeTokens(
      charges.map(({ bucket }) => bucket),
      charges.map(({ key }) => (fullAt.get(key) ?? nowMs) - nowMs),
    );
    copyState(charges, draws);
    return draws;
  };
  return {
    drawNow,
    copyState,
    draw: async (charges) => drawNow(charges),
    get size() {
      return fullAt.size;
    },
  };
}
