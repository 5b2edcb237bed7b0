/** Collects output for a socket. Short pieces are copied together into pages; long ones are passed on uncopied. */
import { copyInto, MIN_TRANSIENT_BYTES, releaseTransient } from "../buffers.ts";
import { Views } from "../store/encoding/views.ts";

const CR = 13;
const LF = 10;
const DOLLAR = 36;
const ZERO = 48;
const PAGE_BYTES = 16 * 1024;
/** Up to this length, a loop is faster than a call into native code. */
const SHORT = 24;
/** From this size on, a copy costs more than writing the piece separately. */
export const LARGE_BYTES = 4 * 1024;

export class OutputBuffer {
  #pieces: Uint8Array[] = [];
  #page: Buffer = Buffer.alloc(0);
  #views = new Views(this.#page);
  readonly #owned: Uint8Array[] = [];
  #start = 0;
  #at = 0;
  #sizeBytes = 0;

  /** Bytes that were written but not taken yet. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Writes Latin-1 text, such as words of the protocol. */
  ascii(text: string): void {
    this.#reserve(text.length);
    if (text.length > SHORT) this.#page.write(text, this.#at, "latin1");
    else for (let i = 0; i < text.length; i++) this.#page[this.#at + i] = text.charCodeAt(i);
    this.#at += text.length;
    this.#sizeBytes += text.length;
  }

  /** Writes the character `prefix`, a short text and CRLF. Joining them first would cost more than writing them. */
  line(prefix: string, text: string): void {
    this.#reserve(text.length + 3);
    const page = this.#page;
    let at = this.#at;
    page[at++] = prefix.charCodeAt(0);
    for (let i = 0; i < text.length; i++) page[at++] = text.charCodeAt(i);
    page[at++] = CR;
    page[at++] = LF;
    this.#sizeBytes += at - this.#at;
    this.#at = at;
  }

  /** Writes a bulk string. Long lists consist of short ones, so those are written in one go. */
  bulk(bytes: Uint8Array): void {
    const { length } = bytes;
    if (length >= 100) {
      this.line("$", `${length}`);
      this.bytes(bytes);
      this.ascii("\r\n");
      return;
    }
    this.#reserve(length + "$99\r\n\r\n".length);
    const page = this.#page;
    let at = this.#at;
    page[at++] = DOLLAR;
    if (length >= 10) page[at++] = ZERO + Math.floor(length / 10);
    page[at++] = ZERO + (length % 10);
    page[at++] = CR;
    page[at++] = LF;
    copyInto(page, bytes, at);
    at += length;
    page[at++] = CR;
    page[at++] = LF;
    this.#sizeBytes += at - this.#at;
    this.#at = at;
  }

  /** Writes bytes, which must not change until they are sent. */
  bytes(bytes: Uint8Array): void {
    if (bytes.length >= LARGE_BYTES) this.#large(bytes);
    else this.#small(bytes);
    this.#sizeBytes += bytes.length;
  }

  /** Returns everything that was written since the last call. */
  take(): readonly Uint8Array[] {
    this.#endPiece();
    const pieces = this.#pieces;
    this.#pieces = [];
    this.#sizeBytes = 0;
    return pieces;
  }

  /** Takes over bytes that were just written, and that nothing else refers to. */
  own(bytes: Uint8Array): void {
    if (bytes.length >= MIN_TRANSIENT_BYTES) this.#owned.push(bytes);
  }

  /** Call this after each `take`. `isSent`: whether the socket is done with the pieces, so that they may be reused. */
  release(isSent: boolean): void {
    for (let bytes = this.#owned.pop(); bytes; bytes = this.#owned.pop()) if (isSent) releaseTransient(bytes);
  }

  #large(bytes: Uint8Array): void {
    this.#endPiece();
    this.#pieces.push(bytes);
  }

  #small(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    copyInto(this.#page, bytes, this.#at);
    this.#at += bytes.length;
  }

  #reserve(length: number): void {
    if (this.#at + length <= this.#page.length) return;
    this.#endPiece();
    this.#page = Buffer.alloc(Math.max(PAGE_BYTES, length));
    this.#views = new Views(this.#page);
    this.#start = 0;
    this.#at = 0;
  }

  #endPiece(): void {
    if (this.#at > this.#start) this.#pieces.push(this.#views.of(this.#start, this.#at - this.#start));
    this.#start = this.#at;
  }
}
