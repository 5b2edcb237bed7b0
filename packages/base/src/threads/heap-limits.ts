/** V8 divides this by three, so one collection promotes at most 16 MiB. */
const YOUNG_GENERATION_MIB = 48;

/**
 * A worker's `resourceLimits`, such that a full heap ends the thread and not the process. Node.js grants a thread only
 * 16 MiB above its limit while it ends, and its default young generation overshoots that.
 */
export const heapLimits = (oldGenerationMib: number) => ({
  maxOldGenerationSizeMb: oldGenerationMib,
  maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB,
});
