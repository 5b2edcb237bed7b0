/**
 * A histogram of durations with the same buckets as in Redis (HdrHistogram with two digits): exact to the nanosecond
 * below 256 ns, then 128 buckets for each doubling. Durations above one second count as one second.
 */
const STEP_BITS = 7;
const STEPS = 2 ** STEP_BITS;
const MAX_NS = 1_000_000_000;
/** The first bound that `doublings` returns. */
const FIRST_BOUND_NS = 1024;

/** How often `ns` must be halved to get below 256. */
const halvingsOf = (ns: number): number => Math.max(0, 31 - Math.clz32(ns) - STEP_BITS);

const slotOf = (ns: number): number => {
  const halvings = halvingsOf(ns);
  return halvings * STEPS + (ns >>> halvings);
};

/** The longest duration in the same bucket as `ns`. */
const bucketMax = (ns: number): number => {
  const halvings = halvingsOf(ns);
  return (((ns >>> halvings) + 1) << halvings) - 1;
};

const timeOf = (slot: number): number => {
  const halvings = Math.max(0, (slot >>> STEP_BITS) - 1);
  return (slot - halvings * STEPS) << halvings;
};

export class Histogram {
  readonly #counts = new Float64Array(slotOf(MAX_NS) + 1);
  #count = 0;

  get count(): number {
    return this.#count;
  }

  add(ns: number, times: number): void {
    const slot = slotOf(Math.min(MAX_NS, Math.max(1, Math.round(ns))));
    this.#counts[slot] = (this.#counts[slot] as number) + times;
    this.#count += times;
  }

  /** The time in ns within which this percentage of calls was done. */
  percentile(percent: number): number {
    const wanted = Math.max(1, Math.floor((percent / 100) * this.#count + 0.5));
    let sum = 0;
    for (let slot = 0; slot < this.#counts.length; slot++) {
      sum += this.#counts[slot] as number;
      if (sum >= wanted) return bucketMax(timeOf(slot));
    }
    return 0;
  }

  /**
   * Bounds in ns, each double the one before, with the number of calls that took no longer. Bounds that add no calls
   * are left out.
   */
  *doublings(): Generator<readonly [boundNs: number, count: number]> {
    let [slot, sum, reported] = [0, 0, 0];
    for (let bound = FIRST_BOUND_NS; reported < this.#count; bound *= 2) {
      const last = slotOf(Math.min(bound, MAX_NS));
      for (; slot <= last; slot++) sum += this.#counts[slot] as number;
      if (sum > reported) yield [bucketMax(bound), sum];
      reported = sum;
    }
  }
}
