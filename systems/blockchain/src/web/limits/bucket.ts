/**
 * A token bucket, stored as one number.
 *
 * Take a bucket of N tokens that gains one every R ms. Its whole state is the time at which it will be full. Each
 * request moves that time by R, and a request that would move it more than N * R ahead of now is refused. (This is the
 * "generic cell rate algorithm" of ATM networks.)
 *
 * A single number needs no read-modify-write of several fields. It also says when the entry expires: after that time
 * the bucket is full, which is the same as an unknown one. So no key can remain without an expiry.
 */
export interface Bucket {
  /** The number of tokens when full, which is the size of a burst. */
  readonly capacity: number;
  /** The time after which a token returns. */
  readonly refillMs: number;
}

/** The state of a bucket after a request. */
export interface TokenResult {
  readonly allowed: boolean;
  /** Whole tokens left, after this request has taken its own. */
  readonly remaining: number;
  /** The time until there is one more token; 0 if the bucket is full. */
  readonly nextTokenMs: number;
  /** The time until the bucket is full. This is its whole state, relative to now. */
  readonly fullInMs: number;
}

/** Whether a bucket that will be full in `fullInMs` has a token left. */
export const hasToken = ({ capacity, refillMs }: Bucket, fullInMs: number): boolean =>
  Math.max(0, fullInMs) + refillMs <= capacity * refillMs;

/** The state after a decision. `taken` says whether a token was taken. */
export function tokenResultOf(
  { capacity, refillMs }: Bucket,
  fullInMs: number,
  taken: boolean,
  allowed: boolean,
): TokenResult {
  const full = Math.max(0, fullInMs) + (taken ? refillMs : 0);
  const missing = Math.ceil(full / refillMs);
  return {
    allowed,
    remaining: Math.max(0, capacity - missing),
    nextTokenMs: missing === 0 ? 0 : full - (missing - 1) * refillMs,
    fullInMs: full,
  };
}

/**
 * Takes one token from each bucket, or none at all if any is empty: a request that one limit refuses must not use up
 * another.
 */
export function takeTokens(buckets: readonly Bucket[], fullInMs: readonly number[]): TokenResult[] {
  const has = buckets.map((bucket, index) => hasToken(bucket, fullInMs[index] ?? 0));
  const taken = has.every(Boolean);
  return buckets.map((bucket, index) => tokenResultOf(bucket, fullInMs[index] ?? 0, taken, has[index] === true));
}
