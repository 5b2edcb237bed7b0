import { createHash, type Hash } from "node:crypto";
import { type PageRow, RowBuffer } from "@coracle/base/lmdb";
import { copyRange } from "../../buffers.ts";
import { setUint32 } from "../encoding/bytes.ts";
import { CHECKSUM_BYTES } from "../encoding/row-checksum.ts";

const JOINED_BYTES = 16 * 1024;

/** SHA-256 of each row's two lengths, key and value. A call into OpenSSL costs more than a short row, so they are joined. */
export class RowHash {
  readonly #hash = createHash("sha256");
  readonly #rows = new RowBuffer(JOINED_BYTES);
  readonly #joined = this.#rows.bytes;
  #end = 0;

  addByte(byte: number): this {
    const at = this.#reserve(1);
    this.#joined[at] = byte;
    return this;
  }

  add(key: Buffer, stored: Buffer): void {
    this.#addLengths(key.length, stored.length);
    this.#addRange(key, 0, key.length);
    this.#addRange(stored, 0, stored.length);
  }

  /** Like `add`, for a row of the file, without the first `skippedBytes` of its key. Returns the sum of its lengths. */
  addInPlace(row: PageRow, skippedBytes = 0): number {
    const { page, keyStart, keyEnd, bytes, start, end } = row;
    const from = keyStart + 1 + skippedBytes;
    const to = end - CHECKSUM_BYTES;
    this.#addLengths(keyEnd - from, to - start);
    if (bytes === page && to - from <= JOINED_BYTES) this.#rows.copyIn(this.#reserve(to - from), row, from, to);
    else {
      this.#addRange(page, from, keyEnd);
      this.#addRange(bytes, start, to);
    }
    return keyEnd - from + to - start;
  }

  /** A copy of the hash so far. */
  copy(): Hash {
    return this.#flush().copy();
  }

  #addLengths(keyBytes: number, storedBytes: number): void {
    const at = this.#reserve(8);
    setUint32(this.#joined, keyBytes, at);
    setUint32(this.#joined, storedBytes, at + 4);
  }

  #addRange(bytes: Buffer, start: number, end: number): void {
    if (end - start > JOINED_BYTES) this.#flush().update(bytes.subarray(start, end));
    else copyRange(this.#joined, this.#reserve(end - start), bytes, start, end);
  }

  #reserve(length: number): number {
    if (this.#end + length > JOINED_BYTES) this.#flush();
    this.#end += length;
    return this.#end - length;
  }

  #flush(): Hash {
    this.#hash.update(this.#joined.subarray(0, this.#end));
    this.#end = 0;
    return this.#hash;
  }
}
