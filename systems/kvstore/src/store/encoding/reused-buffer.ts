import { allocate } from "../../buffers.ts";

/** Up to this length, the views are reused too. */
const SHORT_BYTES = 256;
/** A longer row gets its own Buffer, which costs little beside the work on its bytes. */
const MAX_BYTES = 128 * 1024;

/**
 * A scratch buffer for scans over millions of short rows, which would otherwise spend most of their time on allocation.
 * What a method returns is valid until the next call.
 */
export class ReusedBuffer {
  readonly #bytes = Buffer.alloc(SHORT_BYTES);
  readonly #viewsByLength = new Array<Buffer | undefined>(SHORT_BYTES + 1).fill(undefined);
  #longBytes: Buffer | undefined;
  #source: { readonly bytes: Uint8Array; readonly start: number; readonly view: Uint8Array } | undefined;

  /** Its content is arbitrary. */
  ofLength(length: number): Buffer {
    if (length > MAX_BYTES) return allocate(length);
    if (length > SHORT_BYTES) {
      this.#longBytes ??= Buffer.alloc(MAX_BYTES);
      return this.#longBytes.subarray(0, length);
    }
    this.#viewsByLength[length] ??= this.#bytes.subarray(0, length);
    return this.#viewsByLength[length];
  }

  /** This is fast if `bytes` and `start` are those of the last call: it then copies a fixed length, by the same view. */
  copyOf(bytes: Uint8Array, start: number, end: number): Buffer {
    if (end - start > SHORT_BYTES) return Buffer.from(bytes.subarray(start, end));
    if (this.#source?.bytes !== bytes || this.#source.start !== start) {
      const length = Math.min(SHORT_BYTES, bytes.byteLength - start);
      this.#source = { bytes, start, view: new Uint8Array(bytes.buffer, bytes.byteOffset + start, length) };
    }
    this.#bytes.set(this.#source.view);
    return this.ofLength(end - start);
  }
}
