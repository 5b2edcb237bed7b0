/**
 * Received bytes that wait until a whole message is there. Memory is allocated only as bytes arrive, so an announced
 * length costs nothing.
 */
export class ByteQueue {
  /**
   * The waiting bytes begin at `#start` and are `#length` long. The bytes before them were returned, may still be in
   * use, and must never be overwritten.
   */
  #buffer: Buffer = Buffer.alloc(0);
  #start = 0;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /**
   * Doubles the buffer when it is full, so that a message in many small pieces costs little more than one in a single
   * piece.
   */
  append(chunk: Buffer): void {
    if (this.#length === 0) {
      this.#buffer = chunk;
      this.#start = 0;
    } else {
      const end = this.#start + this.#length;
      if (end + chunk.length > this.#buffer.length) this.#grow(this.#length + chunk.length);
      chunk.copy(this.#buffer, this.#start + this.#length);
    }
    this.#length += chunk.length;
  }

  /** The first bytes, at most `size`. They stay in the queue. */
  peek(size: number): Buffer {
    return this.#buffer.subarray(this.#start, this.#start + Math.min(size, this.#length));
  }

  /** Removes the first bytes. There must be as many as `size`. */
  take(size: number): Buffer {
    const taken = this.#buffer.subarray(this.#start, this.#start + size);
    this.#start += size;
    this.#length -= size;
    return taken;
  }

  /**
   * Copies what was taken if it is much smaller than the buffer. Otherwise a transaction that is kept for long would
   * keep the whole buffer in memory.
   */
  detach(taken: Buffer): Buffer {
    return 2 * taken.length < this.#buffer.length ? Buffer.from(taken) : taken;
  }

  #grow(size: number): void {
    const larger = Buffer.allocUnsafeSlow(Math.max(size, 2 * this.#length));
    this.#buffer.copy(larger, 0, this.#start, this.#start + this.#length);
    this.#buffer = larger;
    this.#start = 0;
  }
}
