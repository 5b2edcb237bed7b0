/**
 * Splits a request's body into JSON values as it arrives. 64-bit integers may be written as plain numbers, which
 * JSON.parse would round, so long ones are turned into strings first.
 */
import { WhitewaterError } from "../../errors.ts";
import { refuse } from "../../refusals.ts";
import { MAX_MESSAGES } from "../grpc.ts";
import { GrowingBuffer } from "../http2/growing-buffer.ts";

/** How deep values may be nested. Every request that is accepted is less deep. */
const MAX_DEPTH = 200;
/** Numbers with fewer digits are exact. */
const LONG_DIGITS = 16;

const [quote, backslash, minus, zero, nine] = [0x22, 0x5c, 0x2d, 0x30, 0x39];
const openingBrackets = new Set([0x7b, 0x5b]); // { [
const closingBrackets = new Set([0x7d, 0x5d]); // } ]
/** The characters that show that a number is not an integer: `.`, `e`, `E` and `+`. */
const fractional = new Set([0x2e, 0x65, 0x45, 0x2b]);
const whitespace = new Set([0x20, 0x0a, 0x0d, 0x09]);

const badJson = (why: string, cause?: unknown): WhitewaterError =>
  new WhitewaterError("bad-json", `whitewater: the request is not valid JSON: ${why}`, { cause });

type Span = readonly [start: number, end: number];

export class JsonSplitter {
  readonly #maxBytes: number;
  readonly #buffered = new GrowingBuffer();
  #depth = 0;
  /** Objects and lists in the current value. */
  #containerCount = 0;
  #isInString = false;
  #isEscaped = false;
  /** Where the current number began; undefined outside of numbers. */
  #numberStart: number | undefined;
  #isInteger = true;
  #longIntegers: Span[] = [];

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Returns the values that end in this chunk. Throws WhitewaterError `bad-json` or `request-too-large`. */
  push(chunk: Buffer): unknown[] {
    const values: unknown[] = [];
    let from = 0;
    for (let at = 0; at < chunk.length; at++) {
      const isDone = this.#read(chunk[at]!, this.#buffered.length + at - from);
      if (isDone) {
        this.#buffer(chunk.subarray(from, at + 1));
        values.push(this.#parse());
      }
      if (this.#depth === 0) from = at + 1;
    }
    if (from < chunk.length) this.#buffer(chunk.subarray(from));
    return values;
  }

  /** Throws if the body ended within a value. */
  finish(): void {
    if (this.#depth > 0) throw badJson("it ends too early");
  }

  #buffer(bytes: Buffer): void {
    if (this.#buffered.length + bytes.length > this.#maxBytes)
      throw new WhitewaterError("request-too-large", `whitewater: a request may have ${this.#maxBytes} bytes as JSON`);
    this.#buffered.add(bytes, this.#maxBytes);
  }

  /** `index` is the position of the byte in the value. Returns whether the value ends with it. */
  #read(byte: number, index: number): boolean {
    if (this.#isInString) {
      if (this.#isEscaped) this.#isEscaped = false;
      else if (byte === backslash) this.#isEscaped = true;
      else if (byte === quote) this.#isInString = false;
      return false;
    }
    if (this.#depth === 0 && !openingBrackets.has(byte)) {
      if (whitespace.has(byte)) return false;
      throw badJson("an object is expected");
    }
    this.#readNumber(byte, index);
    if (byte === quote) this.#isInString = true;
    else if (openingBrackets.has(byte)) this.#open();
    else if (closingBrackets.has(byte)) return --this.#depth === 0;
    if (this.#depth > MAX_DEPTH) throw badJson("it is nested too deep");
    return false;
  }

  #open(): void {
    this.#containerCount = this.#depth++ === 0 ? 1 : this.#containerCount + 1;
    if (this.#containerCount > MAX_MESSAGES) throw refuse("too-many-ops");
  }

  #readNumber(byte: number, index: number): void {
    const isDigit = byte >= zero && byte <= nine;
    if (this.#numberStart === undefined) {
      if (!isDigit && byte !== minus) return;
      this.#numberStart = index;
      this.#isInteger = true;
    } else if (fractional.has(byte)) this.#isInteger = false;
    else if (!isDigit && byte !== minus) {
      if (this.#isInteger && index - this.#numberStart >= LONG_DIGITS)
        this.#longIntegers.push([this.#numberStart, index]);
      this.#numberStart = undefined;
    }
  }

  #parse(): unknown {
    const longIntegers = this.#longIntegers;
    this.#longIntegers = [];
    const bytes = this.#buffered.take();
    let text = longIntegers.length === 0 ? bytes.toString() : "";
    let from = 0;
    for (const [start, end] of longIntegers) {
      text += `${bytes.toString("utf8", from, start)}"${bytes.toString("latin1", start, end)}"`;
      from = end;
    }
    if (longIntegers.length > 0) text += bytes.toString("utf8", from);
    try {
      return JSON.parse(text);
    } catch (cause) {
      throw badJson("it cannot be read", cause);
    }
  }
}
