/**
 * PFCOUNT. Redis caches the count in the sketch's header, which here would turn a read into a replicated write. So each
 * thread caches counts beside a copy of their sketch. Comparing with it is cheap, and nothing has to invalidate it.
 */
import { allocate } from "../../buffers.ts";
import { hashOf } from "../encoding/key-hash.ts";
import type { ReadableKeyspace } from "../keyspace.ts";
import { chargeSteps } from "../meter.ts";
import { countDense, REGISTERS, VALUE_BITS } from "./dense.ts";
import { isDense, PASS_STEPS, sketchIn, unionAt } from "./sketch.ts";
import { countSparse } from "./sparse.ts";

/** 3 MiB of dense sketches. A key's hash selects its slot. */
const CACHE_SLOTS = 256;
const cache = new Array<{ readonly sketch: Buffer; readonly count: number } | undefined>(CACHE_SLOTS);

export function pfCount(space: ReadableKeyspace, keys: readonly Buffer[]): number {
  if (keys.length !== 1) return countOf(unionAt(space, keys), countDense);
  const key = keys[0] as Buffer;
  const stored = space.get(key);
  if (!stored) return 0;
  const sketch = sketchIn(space, stored);
  const slot = hashOf(key) & (CACHE_SLOTS - 1);
  const cached = cache[slot];
  if (cached?.sketch.equals(sketch)) return cached.count;
  const count = countOf(sketch, isDense(sketch) ? countDense : countSparse);
  const copy = cached?.sketch.length === sketch.length ? cached.sketch : allocate(sketch.length);
  copy.set(sketch);
  cache[slot] = { sketch: copy, count };
  return count;
}

const HISTOGRAM = new Int32Array(64);

function countOf(sketch: Buffer, countValues: typeof countDense): number {
  chargeSteps(PASS_STEPS);
  countValues(sketch, HISTOGRAM.fill(0));
  return estimate(HISTOGRAM);
}

/** Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches", arXiv:1702.01284. */
function estimate(counts: Int32Array): number {
  let sum = REGISTERS * tau((REGISTERS - (counts[VALUE_BITS + 1] as number)) / REGISTERS);
  for (let i = VALUE_BITS; i >= 1; i--) sum = (sum + (counts[i] as number)) / 2;
  sum += REGISTERS * sigma((counts[0] as number) / REGISTERS);
  return Math.round((REGISTERS * REGISTERS) / (2 * Math.LN2 * sum));
}

/** `sigma` and `tau` are the paper's series, summed until the result stops changing. */
function sigma(start: number): number {
  if (start === 1) return Number.POSITIVE_INFINITY;
  let [x, y, sum, before] = [start, 1, start, Number.NaN];
  while (sum !== before) {
    x *= x;
    before = sum;
    sum += x * y;
    y += y;
  }
  return sum;
}

function tau(start: number): number {
  if (start === 0 || start === 1) return 0;
  let [x, y, sum, before] = [start, 1, 1 - start, Number.NaN];
  while (sum !== before) {
    x = Math.sqrt(x);
    before = sum;
    y /= 2;
    sum -= (1 - x) ** 2 * y;
  }
  return sum / 3;
}
