/**
 * Stores values next to each other in slabs outside the JavaScript heap. So the garbage collector sees a million values
 * as a few thousand buffers.
 */
import type { KeyVersion } from "./version.ts";

const SLAB_BYTES = 64 * 1024;
/** Maximum size in bytes of a value in a shared slab. A longer one gets its own buffer. */
export const MAX_SHARED = 8 * 1024;

export class Slabs {
  #slab: Buffer = Buffer.allocUnsafeSlow(SLAB_BYTES);
  #used = 0;

  /** Copies `value` into a slab, and notes its place in `version`. */
  place(version: KeyVersion, value: Uint8Array): void {
    const { length } = value;
    if (length === 0) return;
    if (length > MAX_SHARED) {
      version.slab = Buffer.allocUnsafeSlow(length);
      version.start = 0;
    } else {
      if (this.#used + length > SLAB_BYTES) this.#renew();
      version.slab = this.#slab;
      version.start = this.#used;
      this.#used += length;
    }
    version.slab.set(value, version.start);
    version.length = length;
  }

  #renew(): void {
    this.#slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
    this.#used = 0;
  }
}
