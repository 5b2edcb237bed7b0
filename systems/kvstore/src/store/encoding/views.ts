/** Creates Buffer views into one buffer, faster than `subarray`. */
import { BufferView } from "../../buffers.ts";

/** `subarray` asks native code for the underlying memory each time, which takes longer than making the view. */
export class Views {
  readonly bytes: Buffer;
  readonly #buffer: ArrayBufferLike;
  readonly #byteOffset: number;

  constructor(bytes: Uint8Array) {
    this.#buffer = bytes.buffer;
    this.#byteOffset = bytes.byteOffset;
    this.bytes = bytes instanceof BufferView ? bytes : this.of(0, bytes.length);
  }

  /** The caller must keep within `bytes`. */
  of(start: number, length: number): Buffer {
    return new BufferView(this.#buffer, this.#byteOffset + start, length);
  }
}
