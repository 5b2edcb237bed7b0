/** A growing buffer for bytes that arrive in chunks. A list of tiny chunks would take far more memory. */
const nothing = Buffer.alloc(0);

export class GrowingBuffer {
  length = 0;
  #memory: Buffer = nothing;

  /** Memory in use: at most twice the length. */
  get sizeBytes(): number {
    return this.#memory.length;
  }

  /** `expected` is the final length, as far as known. */
  add(bytes: Buffer, expected: number): void {
    const length = this.length + bytes.length;
    if (length > this.#memory.length) {
      const grown = Buffer.allocUnsafe(Math.max(length, Math.min(2 * this.#memory.length, expected)));
      this.#memory.copy(grown, 0, 0, this.length);
      this.#memory = grown;
    }
    bytes.copy(this.#memory, this.length);
    this.length = length;
  }

  /** Returns all bytes and empties this. */
  take(): Buffer {
    const all = this.#memory.subarray(0, this.length);
    this.#memory = nothing;
    this.length = 0;
    return all;
  }
}
