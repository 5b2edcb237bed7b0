/** Decides how much of a write has reached the disk when the power fails in the middle of it. Pure. */

/** Disks overwrite a sector as a whole, and databases rely on that. */
const SECTOR_BYTES = 512;

export interface InterruptedWrite {
  readonly offset: number;
  readonly overwrittenBytes: number;
  readonly sizeBeforeBytes: number;
  readonly sizeAfterBytes: number;
}

/**
 * The offset at which the write breaks off, strictly inside of it; undefined if it can't be torn. An append breaks at
 * any byte, since any record can come to lie across two sectors.
 */
export function tearOffset(write: InterruptedWrite, random: () => number): number | undefined {
  const { offset, overwrittenBytes, sizeBeforeBytes, sizeAfterBytes } = write;
  if (sizeAfterBytes < sizeBeforeBytes) return undefined;
  const [start, step] = overwrittenBytes === 0 ? [Math.max(offset, sizeBeforeBytes), 1] : [offset, SECTOR_BYTES];
  const end = sizeAfterBytes > sizeBeforeBytes ? sizeAfterBytes : offset + overwrittenBytes;
  const first = Math.floor(start / step) + 1;
  const choices = Math.ceil(end / step) - first;
  return choices > 0 ? (first + Math.floor(random() * choices)) * step : undefined;
}
