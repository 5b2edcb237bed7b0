/** Limits how often an injected fault takes effect: by a count, and by a seeded probability. */

export interface TriggerLimits {
  readonly count?: number | undefined;
  readonly probability?: number | undefined;
  readonly seed?: number | undefined;
}

/** Returns a function to call for each matching request. It says whether the fault affects that request. */
export function createTrigger({
  count = Number.POSITIVE_INFINITY,
  probability = 1,
  seed = 1,
}: TriggerLimits): () => boolean {
  const random = mulberry32(seed);
  let remaining = count;
  return () => {
    if (remaining <= 0 || random() >= probability) return false;
    remaining--;
    return true;
  };
}

/** Seeded uniform numbers in [0, 1). */
export function mulberry32(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}
