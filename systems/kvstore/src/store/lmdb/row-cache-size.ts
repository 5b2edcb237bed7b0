/** How much memory a row cache gets. A member fills two: one for its keys, and one for the parts of collections. */

const MIB = 1024 * 1024;
/** Enough for some 500,000 short rows. */
const DEFAULT_BYTES = 32 * MIB;
const UNIT_BYTES = 8 * MIB;
/** Clients wait while the cache's hash table is doubled. */
const MAX_BYTES = 128 * MIB;

/** A 32nd of the limit. Without a limit, the machine's memory is for other programs too. */
export const cacheBytesFor = (limitBytes: number | undefined): number =>
  limitBytes === undefined
    ? DEFAULT_BYTES
    : Math.min(MAX_BYTES, Math.max(1, Math.floor(limitBytes / 32 / UNIT_BYTES)) * UNIT_BYTES);
