/**
 * A strict RLP decoder. Each value has exactly one valid encoding, so encoding a decoded value returns the same bytes.
 * All other encodings are `malformed`. Decoded strings are views of the input, not copies.
 */
import { EMPTY } from "../bytes/bytes.ts";
import { canonicalIntegerAt } from "../bytes/integers.ts";
import { EvmError } from "../errors.ts";
import type { Bytes } from "../types.ts";

export type Rlp = Bytes | readonly Rlp[];

export interface RlpLimits {
  /** How deep lists may be nested. Blocks need 7 levels. Default: 16. */
  readonly maxDepth?: number;
  /** The most strings and lists, since one byte of input can become a 100-byte object. Default: 1,048,576. */
  readonly maxItems?: number;
}

const MAX_DEPTH = 16;
const MAX_ITEMS = 1 << 20;

/** Decodes one item that must fill the whole input. Throws `malformed`, or `too-large` beyond the limits. */
export function decodeRlp(bytes: Bytes, { maxDepth = MAX_DEPTH, maxItems = MAX_ITEMS }: RlpLimits = {}): Rlp {
  const head = readHead(bytes, 0, bytes.length);
  if (head.end !== bytes.length) throw malformed(`${bytes.length - head.end} bytes follow the item`, head.end);
  return read(bytes, head, { depth: maxDepth, items: maxItems });
}

/** Splits concatenated items, such as the blocks of an exported chain. Each result is a view of the input. */
export function* splitRlp(bytes: Bytes): Generator<Bytes> {
  for (let at = 0; at < bytes.length;) {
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

/** For the list that begins at `at`: where each of its items begins, and then where the list ends. */
export function itemOffsets(bytes: Bytes, at: number): number[] {
  const { isList, start, end } = readHead(bytes, at, bytes.length);
  if (!isList) throw expected("a list");
  const offsets = [start];
  for (let next = start; next < end; offsets.push(next)) next = readHead(bytes, next, end).end;
  return offsets;
}

/** The position after the prefix of the item that begins at `at`. */
export const payloadOffset = (bytes: Bytes, at: number): number => readHead(bytes, at, bytes.length).start;

/** Reads one integer of the list that begins at `at`, without looking at the items after it. */
export function integerInList(bytes: Bytes, at: number, index: number): bigint {
  const list = readHead(bytes, at, bytes.length);
  if (!list.isList) throw expected("a list");
  let next = list.start;
  for (let skipped = 0; skipped < index; skipped++) next = readHead(bytes, next, list.end).end;
  const { isList, start, end } = readHead(bytes, next, list.end);
  if (isList) throw expected("a byte string");
  return canonicalIntegerAt(bytes, start, end, 32);
}

/**
 * A list whose items are read by index, as strictly as `decodeRlp` reads them. It makes no views of integers, which
 * would take most of the time for decoding a transaction. The inside of a nested list is checked only when it is read.
 */
export class RlpFields {
  readonly #bytes: Bytes;
  readonly #heads: Head[] = [];
  readonly #remaining = { depth: MAX_DEPTH - 1, items: MAX_ITEMS };

  /** The list must fill the input from `from` on. Throws like `decodeRlp`. */
  constructor(bytes: Bytes, from = 0) {
    const { isList, start, end } = readHead(bytes, from, bytes.length);
    if (end !== bytes.length) throw malformed(`${bytes.length - end} bytes follow the item`, end);
    if (!isList) throw expected("a list");
    this.#bytes = bytes;
    for (let at = start; at < end;) {
      const head = readHead(bytes, at, end);
      if (this.#heads.push(head) >= MAX_ITEMS) throw tooManyItems();
      at = head.end;
    }
  }

  get length(): number {
    return this.#heads.length;
  }

  /** The position after an item. */
  endOf(index: number): number {
    return this.#head(index).end;
  }

  isList(index: number): boolean {
    return this.#heads[index]?.isList ?? false;
  }

  item(index: number): Rlp {
    return read(this.#bytes, this.#head(index), this.#remaining);
  }

  /** Throws `malformed` unless the item is an integer of at most `maxBytes`, without leading zeros. */
  integer(index: number, maxBytes = 32): bigint {
    const { isList, start, end } = this.#head(index);
    if (isList) throw expected("a byte string");
    return canonicalIntegerAt(this.#bytes, start, end, maxBytes);
  }

  #head(index: number): Head {
    const head = this.#heads[index];
    if (!head) throw malformed("an item is missing", this.#bytes.length);
    return head;
  }
}

export function asRlpList(item: Rlp | undefined): readonly Rlp[] {
  if (item === undefined || item instanceof Uint8Array) throw expected("a list");
  return item;
}

export function asRlpBytes(item: Rlp | undefined): Bytes {
  if (!(item instanceof Uint8Array)) throw expected("a byte string");
  return item;
}

interface Head {
  readonly isList: boolean;
  /** The bounds of the payload. */
  readonly start: number;
  readonly end: number;
}

const malformed = (reason: string, at: number) => new EvmError("malformed", `RLP: ${reason} (at byte ${at})`);
const expected = (itemType: string): EvmError => new EvmError("malformed", `RLP: ${itemType} was expected`);
const tooManyItems = (): EvmError => new EvmError("too-large", "RLP: there are more items than this place allows");

/** Reads an item's RLP prefix (yellow paper, appendix B): its type, and the bounds of its payload, within `limit`. */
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
  if (--remaining.items < 0) throw tooManyItems();
  if (!isList) return start === end ? EMPTY : bytes.subarray(start, end);
  if (--remaining.depth < 0) throw new EvmError("too-large", "RLP: lists are nested deeper than this place allows");
  const items: Rlp[] = [];
  for (let at = start; at < end;) {
    const head = readHead(bytes, at, end);
    items.push(read(bytes, head, remaining));
    at = head.end;
  }
  remaining.depth++;
  return items;
}
