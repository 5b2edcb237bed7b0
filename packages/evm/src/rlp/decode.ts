/**
 * A strict RLP decoder. Each value has exactly one valid encoding, so encoding a decoded value returns the same bytes.
 * All other encodings are `malformed`. Decoded strings are views of the input, not copies.
 */
import { EMPTY } from "../bytes/bytes.ts";
import { EvmError } from "../errors.ts";
import type { Bytes } from "../types.ts";

export type Rlp = Bytes | readonly Rlp[];

export interface RlpLimits {
  /** How deep lists may be nested. Blocks need 7 levels. Default: 16. */
  readonly maxDepth?: number;
  /**
   * The maximum number of strings and lists, because one byte of input can become an object of 100 bytes. Default:
   * 1,048,576.
   */
  readonly maxItems?: number;
}

/** Decodes one item that must fill the whole input. Throws `malformed`, or `too-large` beyond the limits. */
export function decodeRlp(bytes: Bytes, { maxDepth = 16, maxItems = 1 << 20 }: RlpLimits = {}): Rlp {
  const head = readHead(bytes, 0, bytes.length);
  if (head.end !== bytes.length) throw malformed(`${bytes.length - head.end} bytes follow the item`, head.end);
  return read(bytes, head, { depth: maxDepth, items: maxItems });
}

/**
 * Splits the input into encoded items that follow each other, such as the blocks of an exported chain. Each result is a
 * view.
 */
export function* splitRlp(bytes: Bytes): Generator<Bytes> {
  for (let at = 0; at < bytes.length; ) {
    const { end } = readHead(bytes, at, bytes.length);
    yield bytes.subarray(at, end);
    at = end;
  }
}

/**
 * Returns the encoded items of a list, each as a view. Throws `malformed` if the input is not exactly one list, or has
 * more than `maxItems` items.
 */
export function splitRlpList(bytes: Bytes, maxItems = Number.POSITIVE_INFINITY): Bytes[] {
  const { isList, start, end } = readHead(bytes, 0, bytes.length);
  if (!isList || end !== bytes.length) throw malformed("one list was expected", 0);
  const items: Bytes[] = [];
  for (const item of splitRlp(bytes.subarray(start, end)))
    if (items.push(item) > maxItems) throw malformed(`a list of at most ${maxItems} items was expected`, start);
  return items;
}

export function asRlpList(item: Rlp | undefined): readonly Rlp[] {
  if (item === undefined || item instanceof Uint8Array) throw new EvmError("malformed", "RLP: a list was expected");
  return item;
}

export function asRlpBytes(item: Rlp | undefined): Bytes {
  if (!(item instanceof Uint8Array)) throw new EvmError("malformed", "RLP: a byte string was expected");
  return item;
}

interface Head {
  readonly isList: boolean;
  /** The bounds of the payload. */
  readonly start: number;
  readonly end: number;
}

const malformed = (what: string, at: number): EvmError => new EvmError("malformed", `RLP: ${what} (at byte ${at})`);

/** Reads the type of the item at `at` and the bounds of its payload, which must end before `limit`. */
function readHead(bytes: Bytes, at: number, limit: number): Head {
  if (at >= limit) throw malformed("an item is missing", at);
  const first = bytes[at] as number;
  if (first < 0x80) return { isList: false, start: at, end: at + 1 };
  const isList = first >= 0xc0;
  const size = first - (isList ? 0xc0 : 0x80);
  const start = size < 56 ? at + 1 : at + 1 + size - 55;
  const length = size < 56 ? size : readLength(bytes, at + 1, start, limit);
  if (length > limit - start) throw malformed(`an item of ${length} bytes ends beyond what holds it`, at);
  if (!isList && length === 1 && (bytes[start] as number) < 0x80) throw malformed("a small byte has a prefix", at);
  return { isList, start, end: start + length };
}

function readLength(bytes: Bytes, from: number, to: number, limit: number): number {
  if (to > limit) throw malformed("a length is cut off", from);
  if (bytes[from] === 0) throw malformed("a length has leading zeros", from);
  let length = 0;
  for (let at = from; at < to; at++) length = length * 256 + (bytes[at] as number);
  if (length < 56) throw malformed("a short length is written in the long form", from);
  return length;
}

function read(bytes: Bytes, { isList, start, end }: Head, remaining: { depth: number; items: number }): Rlp {
  if (--remaining.items < 0) throw new EvmError("too-large", "RLP: there are more items than this place allows");
  if (!isList) return start === end ? EMPTY : bytes.subarray(start, end);
  if (--remaining.depth < 0) throw new EvmError("too-large", "RLP: lists are nested deeper than this place allows");
  const items: Rlp[] = [];
  for (let at = start; at < end; ) {
    const head = readHead(bytes, at, end);
    items.push(read(bytes, head, remaining));
    at = head.end;
  }
  remaining.depth++;
  return items;
}
