/**
 * Backpressure from LMDB. Clients can fill the store's write buffer in a second, and a flush may take ten. If they ran
 * at full speed until the buffer is full, every write would then wait for the rest of the flush. So a batch is followed
 * by a pause, in proportion to its share of the room that is left. Small writes hardly wait, and large ones slow down
 * to the speed of the disk.
 */

/** Batches are throttled once this fraction of the store's write buffer is in use. */
export const THROTTLE_FILL = 0.5;
/**
 * Writes are slowed so that the room that is left would last as long as a flush takes, and at least this long. With a
 * shorter horizon, they would use it up early and then stand still.
 */
const MIN_HORIZON_MS = 2000;
/** What a full entry of ordinary writes adds. Other clients should not wait longer for one very large command. */
const MAX_BATCH_FILL = 0.025;

/** The pause after a batch that has added `addedFill`. Ask again while waiting: a flush makes `fill` smaller. */
export function pauseMsAfter(addedFill: number, fill: number, flushMs = 0): number {
  if (fill >= 1) return Number.POSITIVE_INFINITY;
  if (fill <= THROTTLE_FILL || addedFill <= 0) return 0;
  const added = Math.min(addedFill, MAX_BATCH_FILL);
  return (Math.max(MIN_HORIZON_MS, flushMs) * added) / (1 - fill + added);
}
