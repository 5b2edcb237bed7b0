/**
 * A histogram of durations with the same buckets as in Redis (HdrHistogram with two digits): exact to the nanosecond
 * below 256 ns, then 128 buckets for each doubling. Durations above one second count as one second.
 */
const SUB_BUCKET_BITS = 7;
const SUB_BUCKETS = 2 ** SUB_BUCKET_BITS;
const MAX_NS = 1_000_000_000;
/** The first bound that `doublings` returns. */
const FIRST_BOUND_NS = 1024;

/** How often `ns` must be halved to get below 256. */
const halvingsOf = (ns: number): number => Math.max(0, 31 - Math.clz32(ns) - SUB_BUCKET_BITS);

const bucketOf = (ns: number): number => {
  const halvings = halvingsOf(ns);
  return halvings * SUB_BUCKETS + (ns >>> halvings);
};

/** The longest duration in the same bucket as `ns`. */
const bucketMax = (ns: number): number => {
  const halvings = halvingsOf(ns);
  return (((ns >>> halvings) + 1) << halvings) - 1;
};

const bucketMin = (bucket: number): number => {
  const halvings = Math.max(0, (bucket >>> SUB_BUCKET_BITS) - 1);
  return (bucket - halvings * SUB_BUCKETS) << halvings;
};

export class Histogram {
  readonly #counts = new Float64Array(bucketOf(MAX_NS) + 1);
  #count = 0;

  get count(): number {
    return this.#count;
  }

  add(ns: number, times: number): void {
    const bucket = bucketOf(Math.min(MAX_NS, Math.max(1, Math.round(ns))));
    this.#counts[bucket] = (this.#counts[bucket] as number) + times;
    this.#count += times;
  }

  /** The time in ns within which this percentage of calls was done. */
  percentile(percent: number): number {
    const rank = Math.max(1, Math.floor((percent / 100) * this.#count + 0.5));
    let sum = 0;
    for (let bucket = 0; bucket < this.#counts.length; bucket++) {
      sum += this.#counts[bucket] as number;
      if (sum >= rank) return bucketMax(bucketMin(bucket));
    }
    return 0;
  }

  /** Cumulative counts at power-of-two bounds in ns. Bounds that add no calls are left out. */
  *doublings(): Generator<readonly [boundNs: number, count: number]> {
    let [bucket, sum, reported] = [0, 0, 0];
    for (let bound = FIRST_BOUND_NS; reported < this.#count; bound *= 2) {
      const last = bucketOf(Math.min(bound, MAX_NS));
      for (; bucket <= last; bucket++) sum += this.#counts[bucket] as number;
      if (sum > reported) yield [bucketMax(bound), sum];
      reported = sum;
    }
  }
}
