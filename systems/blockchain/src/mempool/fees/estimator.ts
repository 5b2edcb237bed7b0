import type { RateRange, RawEstimate } from "../types.ts";

/**
 * Estimates the fee rate that gets a transaction into a block soon, from recent experience. The method is that of
 * Bitcoin Core's estimator, with one horizon instead of three.
 *
 * Fee rates are sorted into buckets 5 % apart. For each bucket and each number of blocks, this counts how many
 * transactions were confirmed within that many blocks and how many were not. Old counts decay exponentially. The answer
 * is the lowest range of buckets in which enough transactions were confirmed in time, provided the same is true of all
 * ranges above it.
 *
 * There is no answer until enough transactions were seen, and never one derived from the relay minimum. Only
 * transactions count that waited in this node's pool, and that had no parent there, since a child's own rate says
 * little.
 */

// The range of the buckets, in satoshis per 1000 virtual bytes, and the ratio between two neighbours.
const MIN_RATE = 100;
const MAX_RATE = 1e7;
const SPACING = 1.05;
export const MAX_TARGET = 48;
/** Counts halve every 144 blocks. */
export const DECAY = 0.9952;
/** The number of transactions per block, on average, that a range of buckets must have seen to be trusted. */
const SUFFICIENT_PER_BLOCK = 0.1;
const SUFFICIENT_TRANSACTIONS = SUFFICIENT_PER_BLOCK / (1 - DECAY);
/** The maximum number of transactions to track. Others are not counted. */
const MAX_TRACKED = 200_000;

const BUCKETS: readonly number[] = (() => {
  const rates: number[] = [];
  for (let rate = MIN_RATE; rate <= MAX_RATE; rate *= SPACING) rates.push(rate);
  return rates;
})();

const bucketOf = (rate: number): number =>
  Math.max(0, Math.min(BUCKETS.length - 1, Math.floor(Math.log(rate / MIN_RATE) / Math.log(SPACING))));

interface TrackedTransaction {
  readonly height: number;
  readonly bucket: number;
  readonly rate: number;
}

/** `rates` is the sum of the confirmed fee rates. `within[n]` and `failed[n]` are for a target of n blocks. */
interface Bucket {
  rates: number;
  confirmed: number;
  readonly within: number[];
  readonly failed: number[];
}

const EMPTY_RANGE: RateRange = { from: 0, to: 0, within: 0, confirmed: 0, waiting: 0, failed: 0 };

const emptyBucket = (): Bucket => ({
  rates: 0,
  confirmed: 0,
  within: new Array<number>(MAX_TARGET + 1).fill(0),
  failed: new Array<number>(MAX_TARGET + 1).fill(0),
});

export interface EstimatorState {
  readonly version: 1;
  readonly height: number;
  readonly buckets: Readonly<Record<string, Bucket>>;
}

export class FeeEstimator {
  readonly #buckets: Bucket[] = BUCKETS.map(emptyBucket);
  /** The buckets that have counts. Only these need to decay, which saves time while syncing thousands of blocks. */
  readonly #nonEmptyBuckets = new Set<number>();
  readonly #tracked = new Map<string, TrackedTransaction>();
  #height = 0;

  /** A transaction entered the pool while the tip was at `height`. `rate` is in satoshis per 1000 virtual bytes. */
  added(key: string, rate: number, height: number): void {
    // After the tip has moved back, it would seem to have waited for blocks that came before it.
    if (height < this.#height) return;
    if (this.#tracked.size < MAX_TRACKED) this.#tracked.set(key, { height, rate, bucket: bucketOf(rate) });
  }

  /** A transaction left the pool without being confirmed. It counts as failed for every target that it outlasted. */
  removed(key: string): void {
    const tx = this.#tracked.get(key);
    if (!tx) return;
    this.#tracked.delete(key);
    const waited = Math.min(this.#height - tx.height, MAX_TARGET);
    if (waited < 1) return;
    increment((this.#buckets[tx.bucket] as Bucket).failed, 1, waited);
    this.#nonEmptyBuckets.add(tx.bucket);
  }

  /** Counts a connected block. At a height that was counted before, its transactions are only forgotten. */
  block(height: number, confirmed: readonly string[]): void {
    if (height <= this.#height) {
      for (const key of confirmed) this.#tracked.delete(key);
      return;
    }
    this.#height = height;
    for (const i of this.#nonEmptyBuckets) decay(this.#buckets[i] as Bucket);
    for (const key of confirmed) this.#confirm(key, height);
  }

  /** The fee rate at which the given `share` of transactions was confirmed within `target` blocks. */
  estimate(target: number, share: number): number | undefined {
    return this.explain(target, share).rate;
  }

  /** The same, with the counts that it follows from. */
  explain(target: number, share: number): RawEstimate {
    const waiting = this.#waiting(target);
    let lowestPassingBuckets: readonly Bucket[] | undefined;
    let pass: RateRange | undefined;
    let range: Bucket[] = [];
    let sum = EMPTY_RANGE;
    for (let i = BUCKETS.length - 1; i >= 0; i--) {
      const bucket = this.#buckets[i] as Bucket;
      range.push(bucket);
      sum = {
        from: BUCKETS[i] as number,
        to: sum === EMPTY_RANGE ? (BUCKETS[i + 1] ?? MAX_RATE) : sum.to,
        within: sum.within + (bucket.within[target] as number),
        confirmed: sum.confirmed + bucket.confirmed,
        waiting: sum.waiting + (waiting[i] as number),
        failed: sum.failed + (bucket.failed[target] as number),
      };
      const transactionCount = sum.confirmed + sum.failed + sum.waiting;
      if (transactionCount < SUFFICIENT_TRANSACTIONS) continue;
      if (sum.within / transactionCount < share) break;
      [lowestPassingBuckets, pass] = [range, sum];
      [range, sum] = [[], EMPTY_RANGE];
    }
    return {
      rate: lowestPassingBuckets && medianRate(lowestPassingBuckets),
      pass,
      fail: sum === EMPTY_RANGE ? undefined : sum,
    };
  }

  save(): EstimatorState {
    const used = this.#buckets.map((bucket, i) => [String(i), bucket] as const);
    const isUsed = ({ confirmed, failed }: Bucket): boolean => confirmed > 1e-6 || failed.some((count) => count > 1e-6);
    return {
      version: 1,
      height: this.#height,
      buckets: Object.fromEntries(used.filter(([, bucket]) => isUsed(bucket))),
    };
  }

  /** Loads what `save` returned. Ignores anything else. */
  load(state: unknown): void {
    if (!isState(state)) return;
    this.#height = state.height;
    for (const [i, bucket] of Object.entries(state.buckets)) {
      if (!this.#buckets[Number(i)] || !isBucket(bucket)) continue;
      this.#buckets[Number(i)] = bucket;
      this.#nonEmptyBuckets.add(Number(i));
    }
  }

  #confirm(key: string, height: number): void {
    const tx = this.#tracked.get(key);
    if (!tx) return;
    this.#tracked.delete(key);
    const bucket = this.#buckets[tx.bucket] as Bucket;
    this.#nonEmptyBuckets.add(tx.bucket);
    bucket.confirmed++;
    bucket.rates += tx.rate;
    increment(bucket.within, Math.max(1, height - tx.height), MAX_TARGET);
  }

  /** For each bucket, how many transactions in the pool have waited for `target` blocks or longer. */
  #waiting(target: number): number[] {
    const counts = new Array<number>(BUCKETS.length).fill(0);
    for (const { height, bucket } of this.#tracked.values()) {
      if (this.#height - height >= target) counts[bucket] = (counts[bucket] as number) + 1;
    }
    return counts;
  }
}

function increment(counts: number[], first: number, last: number): void {
  for (let target = first; target <= last; target++) counts[target] = (counts[target] as number) + 1;
}

function decay(bucket: Bucket): void {
  bucket.rates *= DECAY;
  bucket.confirmed *= DECAY;
  for (const counts of [bucket.within, bucket.failed]) {
    for (let i = 0; i < counts.length; i++) counts[i] = (counts[i] as number) * DECAY;
  }
}

/** The average rate in the bucket that contains the range's median transaction. */
function medianRate(range: readonly Bucket[]): number | undefined {
  let left = range.reduce((sum, { confirmed }) => sum + confirmed, 0) / 2;
  for (const { confirmed, rates } of range) {
    if (confirmed >= left && confirmed > 0) return Math.round(rates / confirmed);
    left -= confirmed;
  }
  return undefined;
}

const isCounts = (value: unknown): value is number[] =>
  Array.isArray(value) &&
  value.length === MAX_TARGET + 1 &&
  value.every((count) => Number.isFinite(count) && count >= 0);

const isBucket = (value: unknown): value is Bucket => {
  const { rates, confirmed, within, failed } = (value ?? {}) as Partial<Bucket>;
  return Number.isFinite(rates) && Number.isFinite(confirmed) && isCounts(within) && isCounts(failed);
};

const isState = (value: unknown): value is EstimatorState => {
  const { version, height, buckets } = (value ?? {}) as Partial<EstimatorState>;
  return version === 1 && Number.isSafeInteger(height) && typeof buckets === "object" && buckets !== null;
};
