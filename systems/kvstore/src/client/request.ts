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
const MAX_SHORT_LENGTH = 32;

/** Writes into one buffer, since a restore sends thousands of short words at a time. */
export function encodeWords(words: readonly Word[]): EncodedWords {
  const bytes = allocate(words.reduce<number>((sum, item) => sum + framedBytes(item), 0));
  let at = 0;
  for (const item of words) at = writeBulk(bytes, at, item);
  return { count: words.length, bytes };
}

const digitsOf = (value: number): number => (value < 10 ? 1 : 1 + digitsOf(Math.floor(value / 10)));

function endLine(bytes: Buffer, at: number): number {
  bytes[at] = CR;
  bytes[at + 1] = LF;
  return at + 2;
}

/** A pipeline in one buffer. */
export function encodePipeline(commands: readonly (readonly Word[])[]): Buffer {
  let sizeBytes = 0;
  for (const words of commands) {
    sizeBytes += HEADER_BYTES + digitsOf(words.length);
    for (const word of words) sizeBytes += framedBytes(word);
  }
  const bytes = allocate(sizeBytes);
  let at = 0;
  for (const words of commands) {
    at = writeHeader(bytes, at, STAR, words.length);
    for (const word of words) at = writeBulk(bytes, at, word);
  }
  return bytes;
}

/** For a command's name or option, a loop is faster than a call into native code. */
function isShortAscii(text: string): boolean {
  if (text.length > MAX_SHORT_LENGTH) return false;
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 127) return false;
  return true;
}

function framedBytes(word: Word): number {
  const length = typeof word !== "string" || isShortAscii(word) ? word.length : Buffer.byteLength(word);
  return FRAME_BYTES + digitsOf(length) + length;
}

function writeHeader(bytes: Buffer, at: number, sign: number, count: number): number {
  const end = at + digitsOf(count);
  bytes[at] = sign;
  for (let i = end, rest = count; i > at; i--, rest = Math.floor(rest / 10)) bytes[i] = ZERO + (rest % 10);
  return endLine(bytes, end + 1);
}

function writeBulk(bytes: Buffer, at: number, item: Word): number {
  if (typeof item === "string" && !isShortAscii(item)) return writeBulk(bytes, at, Buffer.from(item));
  const start = writeHeader(bytes, at, DOLLAR, item.length);
  if (typeof item !== "string") copyInto(bytes, item, start);
  else for (let i = 0; i < item.length; i++) bytes[start + i] = item.charCodeAt(i);
  return endLine(bytes, start + item.length);
}
