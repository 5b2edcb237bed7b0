/**
 * Parses requests from a byte stream: arrays of bulk strings, which Redis' clients send, and inline lines, which people
 * type into telnet. An argument that lies in one received chunk is a view of it, so a request costs no copy. A long
 * argument that arrives in many chunks is assembled in one buffer of the announced size. The limits bound the memory
 * that is held between chunks.
 *
 * A long argument has headroom, so that SET can put its tag in front: in a chunk, that is the line with its length.
 */

import { grantHeadroom } from "@coracle/base/headroom";
import { allocate, EMPTY, fromLatin1, HEADROOM_BYTES, wordOf } from "../buffers.ts";
import { KvStoreError } from "../errors.ts";
import { Views } from "../store/encoding/views.ts";
import { ARGUMENT_BYTES, DEFAULT_REQUEST_LIMITS, type RequestLimits } from "./limits.ts";

/** An array request has a name (its first bulk string, as Latin-1) and arguments. An inline one is the bare line. */
export type Request = { readonly name: string; readonly args: readonly Buffer[] } | { readonly line: Buffer };

const CR = 13;
const LF = 10;
const ARRAY = 42; // *
const BULK = 36; // $
/** Longer than any header that ordinary clients send. */
const SHORT_HEADER_BYTES = 16;
/** The least that precedes an argument which is long enough for headroom. */
const LONG_HEADER_BYTES = "$1000\r\n".length;
const NO_INPUT = new Views(EMPTY);

export class RequestParser {
  /** The limits for the next request. */
  limits: RequestLimits;
  #input: Buffer = EMPTY;
  #views = NO_INPUT;
  #at = 0;
  /** How many bulk strings of the present array are still missing; -1 between requests. */
  #bulksLeft = -1;
  #name: string | undefined;
  #args: Buffer[] = [];
  #requestBytes = 0;
  /** The announced length of the present argument; -1 before its header. */
  #bulkLength = -1;
  /** The present argument with its CRLF, if it is assembled from several chunks. */
  #partial: Buffer | undefined;
  #partialBytes = 0;

  constructor(limits: RequestLimits = DEFAULT_REQUEST_LIMITS) {
    this.limits = limits;
  }

  /** The approximate memory held for an incomplete request. */
  get pendingBytes(): number {
    return this.#input.length - this.#at + this.#requestBytes + ARGUMENT_BYTES * this.#args.length;
  }

  /** Adds the next chunk of the stream. The chunk belongs to the parser from now on. */
  push(chunk: Buffer): void {
    const rest = this.#input.length - this.#at;
    this.#input = rest === 0 ? chunk : Buffer.concat([this.#input.subarray(this.#at), chunk]);
    this.#views = new Views(this.#input);
    this.#at = 0;
  }

  /** Returns the next complete request. Throws `protocol`, with Redis' error text, for invalid input. */
  next(): Request | undefined {
    for (;;) {
      if (this.#bulksLeft >= 0) return this.#arguments() ? this.#finish() : undefined;
      if (this.#at >= this.#input.length) return undefined;
      if (this.#input[this.#at] !== ARRAY) return this.#inline();
      const count = this.#header("multibulk", "mbulk count string");
      if (count === undefined) return undefined;
      if (count > this.limits.maxArguments) throw this.#refused("multibulk");
      // As in Redis, an empty or null array is ignored.
      if (count > 0) this.#bulksLeft = count;
    }
  }

  /** The input that `next` has not returned, from the start of its first request. For another parser to go on with. */
  unparsed(): readonly Buffer[] {
    const rest = this.#input.subarray(this.#at);
    if (this.#bulksLeft < 0) return [rest];
    const words = this.#name === undefined ? [] : [fromLatin1(this.#name), ...this.#args];
    const header = this.#bulkLength < 0 ? EMPTY : Buffer.from(`$${this.#bulkLength}\r\n`);
    const begun = this.#partial?.subarray(0, this.#partialBytes) ?? EMPTY;
    return [arrayOf(words, this.#bulksLeft), header, begun, rest];
  }

  #finish(): Request {
    const request = { name: this.#name ?? "", args: this.#args };
    this.#name = undefined;
    this.#args = [];
    this.#bulksLeft = -1;
    this.#requestBytes = 0;
    return request;
  }

  /** Reads arguments. Returns whether all of them have arrived. */
  #arguments(): boolean {
    while (this.#bulksLeft > 0) {
      if (this.#bulkLength < 0 && !this.#bulkHeader()) return false;
      if (this.#name === undefined) {
        this.#name = this.#nameBulk();
        if (this.#name === undefined) return false;
      } else {
        const bulk = this.#bulk();
        if (!bulk) return false;
        // Most reads have one argument, and V8's first `push` would allocate room for seventeen.
        if (this.#args.length === 0 && this.#bulksLeft === 1) this.#args = [bulk];
        else this.#args.push(bulk);
      }
      this.#bulkLength = -1;
      this.#bulksLeft--;
    }
    return true;
  }

  #bulkHeader(): boolean {
    const first = this.#input[this.#at];
    if (first === undefined) return false;
    if (first !== BULK) throw protocolError(`expected '$', got '${printable(first)}'`);
    const length = this.#header("bulk", "bulk count string");
    if (length === undefined) return false;
    if (length < 0 || length > this.limits.maxBulkBytes) throw this.#refused("bulk");
    this.#requestBytes += length;
    if (this.#requestBytes > this.limits.maxRequestBytes) throw protocolError("too big request");
    this.#bulkLength = length;
    return true;
  }

  #refused(kind: string): KvStoreError {
    return protocolError(`${this.limits.refusedAs ?? "invalid"} ${kind} length`);
  }

  #nameBulk(): string | undefined {
    if (!this.#isBulkBuffered()) return this.#bulk()?.toString("latin1");
    const start = this.#skipBulk();
    return wordOf(this.#input, start, start + this.#bulkLength);
  }

  #bulk(): Buffer | undefined {
    const length = this.#bulkLength;
    const bytesWithCrlf = length + 2;
    if (this.#isBulkBuffered()) {
      const start = this.#skipBulk();
      return grantHeadroom(this.#views.of(start, length), Math.min(start, LONG_HEADER_BYTES));
    }
    this.#partial ??= allocate(HEADROOM_BYTES + bytesWithCrlf).subarray(HEADROOM_BYTES);
    const copied = this.#input.copy(this.#partial, this.#partialBytes, this.#at);
    this.#partialBytes += copied;
    this.#at += copied;
    if (this.#partialBytes < bytesWithCrlf) return undefined;
    return grantHeadroom(this.#stripCrlf(this.#endPartial()), HEADROOM_BYTES);
  }

  /** Whether the whole bulk string is in the present chunk, as in most cases, and needs no copy. */
  #isBulkBuffered(): boolean {
    return !this.#partial && this.#input.length - this.#at >= this.#bulkLength + 2;
  }

  /** Skips the bulk string. Returns where it begins. */
  #skipBulk(): number {
    const start = this.#at;
    const end = start + this.#bulkLength;
    if (this.#input[end] !== CR || this.#input[end + 1] !== LF) throw missingCrlf();
    this.#at = end + 2;
    return start;
  }

  #endPartial(): Buffer {
    const bytes = this.#partial ?? EMPTY;
    this.#partial = undefined;
    this.#partialBytes = 0;
    return bytes;
  }

  #take(length: number): Buffer {
    const start = this.#at;
    this.#at += length;
    return this.#input.subarray(start, this.#at);
  }

  #stripCrlf(bytes: Buffer): Buffer {
    const length = bytes.length - 2;
    if (bytes[length] !== CR || bytes[length + 1] !== LF) throw missingCrlf();
    return bytes.subarray(0, length);
  }

  /** Reads the number after `*` or `$`. Undefined while the line is incomplete. */
  #header(kind: string, line: string): number | undefined {
    const end = this.#lineEnd();
    if (end < 0 || end + 1 >= this.#input.length) {
      if (this.#input.length - this.#at > this.limits.maxInlineBytes) throw protocolError(`too big ${line}`);
      return undefined;
    }
    const value = integerIn(this.#input, this.#at + 1, end);
    if (value === undefined || this.#input[end + 1] !== LF) throw protocolError(`invalid ${kind} length`);
    this.#at = end + 2;
    return value;
  }

  /** The position of the next CR. Headers are so short that a loop is faster than a call into native code. */
  #lineEnd(): number {
    const near = Math.min(this.#input.length, this.#at + SHORT_HEADER_BYTES);
    for (let at = this.#at; at < near; at++) if (this.#input[at] === CR) return at;
    return this.#input.indexOf(CR, near);
  }

  #inline(): Request | undefined {
    const end = this.#input.indexOf(LF, this.#at);
    const length = (end < 0 ? this.#input.length : end) - this.#at;
    if (length > this.limits.maxInlineBytes) throw protocolError("too big inline request");
    if (end < 0) return undefined;
    const line = this.#take(length + 1);
    return { line: line.subarray(0, line[length - 1] === CR ? length - 1 : length) };
  }
}

const CRLF = Buffer.of(CR, LF);

const arrayOf = (words: readonly Buffer[], missing = 0): Buffer =>
  Buffer.concat([
    Buffer.from(`*${words.length + missing}\r\n`),
    ...words.flatMap((word) => [Buffer.from(`$${word.length}\r\n`), word, CRLF]),
  ]);

/** The bytes that parse as this request. */
export const unparse = (request: Request): Buffer =>
  "line" in request ? Buffer.concat([request.line, CRLF]) : arrayOf([fromLatin1(request.name), ...request.args]);

/** Parses a decimal integer of at most ten digits in its shortest form. Undefined for anything else. */
function integerIn(bytes: Buffer, start: number, end: number): number | undefined {
  const isNegative = bytes[start] === 45; // "-". The digits begin at 48.
  const first = isNegative ? start + 1 : start;
  const hasLeadingZero = bytes[first] === 48 && (isNegative || end - first > 1);
  if (end <= first || end - first > 10 || hasLeadingZero) return undefined;
  let value = 0;
  for (let at = first; at < end; at++) {
    const digit = (bytes[at] as number) - 48;
    if (digit < 0 || digit > 9) return undefined;
    value = value * 10 + digit;
  }
  return isNegative ? -value : value;
}

const printable = (byte: number): string =>
  byte === CR || byte === LF ? " " : byte >= 32 && byte < 127 ? String.fromCharCode(byte) : "?";

const missingCrlf = (): KvStoreError => protocolError("expected CRLF behind a bulk string");

const protocolError = (why: string): KvStoreError => new KvStoreError("protocol", `Protocol error: ${why}`);
