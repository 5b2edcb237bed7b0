/**
 * Encodes a message with long lists piece by piece, as Protocol Buffers or as JSON, so that it never exists as a whole.
 * Protocol Buffers need each length in front, so the lists are read twice: first only to measure them.
 */
import { toJson } from "./json.ts";
import { type KeyValue, keyValue } from "./kv.ts";
import type { FieldEntry, Message } from "./message.ts";
import { encodeRows, sizeOfRow, varintSize, writeVarint } from "./rows.ts";

/**
 * A list that yields the same items each time, and may make them only then. `undefined` stands for an item that was
 * looked at and left out, so that a long search can pause.
 */
export type LazyList<T> = Iterable<T | undefined>;

/** Like `Draft`, but with `LazyList`s. */
export type LazyDraft<T> = T extends Uint8Array | string | number | bigint | boolean | undefined
  ? T
  : T extends readonly (infer U)[]
    ? LazyList<LazyDraft<U>>
    : { readonly [K in keyof T]?: LazyDraft<T[K]> | undefined };

/** Empty pieces are places to pause at. */
export type Chunks = Generator<Buffer, void, void>;
export const PAUSE: Buffer = Buffer.alloc(0);

type Type = Message<unknown>;
type Values = Readonly<Record<string, unknown>>;

/** A piece ends with the item that reaches one of these. */
const PIECE_ITEMS = 256;
const PIECE_BYTES = 256 * 1024;

/** A message that has been measured. */
export interface MeasuredMessage {
  readonly sizeBytes: number;
  pieces(): Chunks;
}

/** Yields only pauses. */
export function* measure(type: Type, draft: object): Generator<Buffer, MeasuredMessage, void> {
  const { flat, long } = split(type, draft as Values);
  const head = type.encode(flat);
  const parts: (() => Chunks)[] = [];
  let sizeBytes = head.length;
  for (const [row, list] of long) {
    const inner = row.of?.();
    if (inner !== undefined && hasLists(inner))
      for (const item of list) {
        const nested = yield* measure(inner, item as object);
        const front = prefixOf(row, nested.sizeBytes);
        sizeBytes += front.length + nested.sizeBytes;
        parts.push(function* () {
          yield front;
          yield* nested.pieces();
        });
      }
    else {
      for (const group of groupsOf(type, row, list)) {
        sizeBytes += group.sizeBytes;
        yield PAUSE;
      }
      parts.push(function* () {
        for (const { items } of groupsOf(type, row, list))
          yield inner === keyValue ? encodeRows(row.number, items as KeyValue[]) : type.encode({ [row.name]: items });
      });
    }
  }
  return {
    sizeBytes,
    *pieces() {
      if (head.length > 0) yield head;
      for (const part of parts) yield* part();
    },
  };
}

/** The same text as `toJson` gives, but for the order of the fields. */
export function* jsonChunks(type: Type, draft: object): Chunks {
  const { flat, long } = split(type, draft as Values);
  const head = JSON.stringify(toJson(type, flat)).slice(0, -1);
  yield Buffer.from(head);
  let comma = head === "{" ? "" : ",";
  for (const [row, list] of long) {
    const opening = `${comma}"${row.documented}":${row.isRepeated ? "[" : ""}`;
    if (!(yield* jsonItems(type, row, list, opening))) continue;
    if (row.isRepeated) yield Buffer.from("]");
    comma = ",";
  }
  yield Buffer.from("}");
}

/** Returns whether there were any. If not, even `opening` is left out. */
function* jsonItems(
  type: Type,
  row: FieldEntry,
  list: LazyList<unknown>,
  opening: string,
): Generator<Buffer, boolean, void> {
  const inner = row.of?.();
  let before = opening;
  if (inner !== undefined && hasLists(inner))
    for (const item of list) {
      yield Buffer.from(before);
      yield* jsonChunks(inner, item as object);
      before = ",";
    }
  else
    for (const { items } of groupsOf(type, row, list)) {
      const written = toJson(type, { [row.name]: items })[row.documented];
      yield written === undefined ? PAUSE : Buffer.from(before + JSON.stringify(written).slice(1, -1));
      if (written !== undefined) before = ",";
    }
  return before !== opening;
}

/** Separates the fields that are lists or may contain one. A single message counts as a list of one. */
function split(type: Type, values: Values) {
  const flat: Record<string, unknown> = {};
  const long: (readonly [FieldEntry, LazyList<unknown>])[] = [];
  for (const row of type.rows) {
    const value = row && values[row.name];
    if (row === undefined || value === undefined) continue;
    if (row.isRepeated) long.push([row, value as LazyList<unknown>]);
    else if (row.of !== undefined && hasLists(row.of())) long.push([row, [value]]);
    else flat[row.name] = value;
  }
  return { flat, long };
}

const hasLists = ({ ordered }: Type): boolean =>
  ordered.some((row) => row.isRepeated) || ordered.some((row) => row.of !== undefined && hasLists(row.of()));

/** A group is empty if all of its items were left out. */
function* groupsOf(type: Type, row: FieldEntry, list: LazyList<unknown>) {
  let group = { items: [] as unknown[], sizeBytes: 0 };
  let seen = 0;
  for (const item of list) {
    if (item !== undefined) {
      group.items.push(item);
      group.sizeBytes += sizeOfField(type, row, item);
    }
    if (++seen < PIECE_ITEMS && group.sizeBytes < PIECE_BYTES) continue;
    yield group;
    group = { items: [], sizeBytes: 0 };
    seen = 0;
  }
  if (group.items.length > 0) yield group;
}

/** The size of one value with its tag. Only scalars are encoded to find it, so no key's value is copied. */
function sizeOfField(type: Type, row: FieldEntry, value: unknown): number {
  const inner = row.of?.();
  if (inner === undefined) return type.encode({ [row.name]: row.isRepeated ? [value] : value }).length;
  const size = inner === keyValue ? sizeOfRow(value as KeyValue) : sizeOfMessage(inner, value as Values);
  return varintSize(row.number * 8) + varintSize(size) + size;
}

const sizeOfMessage = (type: Type, values: Values): number =>
  type.ordered.reduce((sum, row) => {
    const value = values[row.name];
    return value === undefined || value === row.absent ? sum : sum + sizeOfField(type, row, value);
  }, 0);

/** The tag and the length that stand before a nested message. */
function prefixOf({ number }: FieldEntry, sizeBytes: number): Buffer {
  const front = Buffer.allocUnsafe(varintSize(number * 8) + varintSize(sizeBytes));
  writeVarint(front, writeVarint(front, 0, number * 8 + 2), sizeBytes);
  return front;
}

/** A list of what `make` returns for each item. */
export const mapLazily = <S, T>(items: LazyList<S>, make: (item: S) => T): LazyList<T> => ({
  *[Symbol.iterator]() {
    for (const item of items) yield item === undefined ? undefined : make(item);
  },
});
