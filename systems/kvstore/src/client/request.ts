/** Encodes the words of a request in RESP. */
import { allocate, copyInto } from "../buffers.ts";

type Word = string | Uint8Array;

export interface EncodedWords {
  readonly count: number;
  readonly bytes: Buffer;
}

const [DOLLAR, STAR, CR, LF, ZERO] = [0x24, 0x2a, 0x0d, 0x0a, 0x30];
/** The dollar sign, and two line ends. */
const FRAME_BYTES = 5;
/** The star, and one line end. */
const HEADER_BYTES = 3;

/** Writes into one buffer, since a restore sends thousands of short words at a time. */
export function encodeWords(words: readonly Word[]): EncodedWords {
  const items = words.map((word) => (typeof word === "string" ? Buffer.from(word) : word));
  const bytes = allocate(items.reduce((sum, item) => sum + framedBytes(item), 0));
  let at = 0;
  for (const item of items) at = writeBulk(bytes, at, item);
  return { count: words.length, bytes };
}

const digitsOf = (value: number): number => (value < 10 ? 1 : 1 + digitsOf(Math.floor(value / 10)));

function endLine(bytes: Buffer, at: number): number {
  bytes[at] = CR;
  bytes[at + 1] = LF;
  return at + 2;
}

/** A pipeline in one buffer. Its commands repeat a few texts, which are encoded once. */
export function encodePipeline(commands: readonly (readonly Word[])[]): Buffer {
  const texts = new Map<string, Buffer>();
  const bytesOf = (word: Word): Uint8Array =>
    typeof word === "string" ? (texts.get(word) ?? (texts.set(word, Buffer.from(word)).get(word) as Buffer)) : word;
  let sizeBytes = 0;
  for (const words of commands) {
    sizeBytes += HEADER_BYTES + digitsOf(words.length);
    for (const word of words) sizeBytes += framedBytes(bytesOf(word));
  }
  const bytes = allocate(sizeBytes);
  let at = 0;
  for (const words of commands) {
    at = writeHeader(bytes, at, STAR, words.length);
    for (const word of words) at = writeBulk(bytes, at, bytesOf(word));
  }
  return bytes;
}

const framedBytes = ({ length }: Uint8Array): number => FRAME_BYTES + digitsOf(length) + length;

function writeHeader(bytes: Buffer, at: number, sign: number, count: number): number {
  const end = at + digitsOf(count);
  bytes[at] = sign;
  for (let i = end, rest = count; i > at; i--, rest = Math.floor(rest / 10)) bytes[i] = ZERO + (rest % 10);
  return endLine(bytes, end + 1);
}

function writeBulk(bytes: Buffer, at: number, item: Uint8Array): number {
  const start = writeHeader(bytes, at, DOLLAR, item.length);
  copyInto(bytes, item, start);
  return endLine(bytes, start + item.length);
}
