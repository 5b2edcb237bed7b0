/**
 * Stores long-lived bytes next to each other in slabs outside the JavaScript heap. So the garbage collector sees a
 * million values as a few thousand buffers. In Node's pool, each value would keep its short-lived neighbours in memory.
 */

const SLAB_BYTES = 64 * 1024;
/** Maximum size of a value in a shared slab. A longer one gets its own buffer. */
export const MAX_SHARED_BYTES = 8 * 1024;

/** A bump allocator: space is never reused, and a slab is freed once nothing refers to it. */
export class Slabs {
  #slab: Buffer = Buffer.allocUnsafeSlow(SLAB_BYTES);
  #usedBytes = 0;

  /** The bytes are not initialized. */
  allocate(length: number): Buffer {
    if (length > MAX_SHARED_BYTES) return Buffer.allocUnsafeSlow(length);
    const start = this.#reserve(length);
    return this.#slab.subarray(start, start + length);
  }

  /** Copies `value` into a slab, and notes its position in `target`, which saves a view. Ignores an empty value. */
  place(target: { slab: Buffer; start: number; length: number }, value: Uint8Array): void {
    const { length } = value;
    if (length === 0) return;
    const isShared = length <= MAX_SHARED_BYTES;
    target.start = isShared ? this.#reserve(length) : 0;
    target.slab = isShared ? this.#slab : Buffer.allocUnsafeSlow(length);
    target.slab.set(value, target.start);
    target.length = length;
  }

  /** Returns an offset in `#slab`, which it may have replaced. */
  #reserve(length: number): number {
    if (this.#usedBytes + length > SLAB_BYTES) {
      this.#slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
      this.#usedBytes = 0;
    }
    this.#usedBytes += length;
    return this.#usedBytes - length;
  }
}
