/** Encodes the words of a request in RESP. */
import { allocate, copyInto } from "../buffers.ts";

type Word = string | Uint8Array;

export interface EncodedWords {
  readonly count: number;
  readonly bytes: Buffer;
}

const [DOLLAR, CR, LF, ZERO] = [0x24, 0x0d, 0x0a, 0x30];
/** The dollar sign, and two line ends. */
const FRAME_BYTES = 5;

/** Writes into one buffer, since a restore sends thousands of short words at a time. */
export function encodeWords(words: readonly Word[]): EncodedWords {
  const items = words.map((word) => (typeof word === "string" ? Buffer.from(word) : word));
  const bytes = allocate(items.reduce((sum, { length }) => sum + FRAME_BYTES + digitsOf(length) + length, 0));
  let at = 0;
  for (const item of items) {
    const end = at + digitsOf(item.length);
    bytes[at] = DOLLAR;
    for (let i = end, rest = item.length; i > at; i--, rest = Math.floor(rest / 10)) bytes[i] = ZERO + (rest % 10);
    at = endLine(bytes, end + 1);
    copyInto(bytes, item, at);
    at = endLine(bytes, at + item.length);
  }
  return { count: words.length, bytes };
}

const digitsOf = (value: number): number => (value < 10 ? 1 : 1 + digitsOf(Math.floor(value / 10)));

function endLine(bytes: Buffer, at: number): number {
  bytes[at] = CR;
  bytes[at + 1] = LF;
  return at + 2;
}
