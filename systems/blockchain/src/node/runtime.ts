/**
 * The size of the slabs from which small buffers are allocated. A slab stays in memory as long as one of its buffers
 * does. Of thousands of transactions, ids and scripts only a few are kept, and each of these could hold a whole slab of
 * Node's 8 or 64 KiB. Pools and caches count their memory on the basis of this smaller size. Allocating slabs more
 * often costs almost nothing.
 */
const SLAB_BYTES = 1024;

/** Affects the whole process, so only a program may call it, never a library. Call it once, before anything else. */
export function shrinkBufferPool(): void {
  Buffer.poolSize = SLAB_BYTES;
}
