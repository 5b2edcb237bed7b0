/**
 * Encodes a message with long lists piece by piece, as Protocol Buffers or as JSON, so that it never exists as a whole.
 * Protocol Buffers need each length in front, so the lists are read twice: first only to measure them.
 */
import { toJson } from "./json.ts";
import { type KeyValue, keyValue } from "./kv.ts";
import type { FieldEntry, Message } from "./message.ts";
import { encodeRows, sizeOfRow, varintSize, writeVarint } from "./rows.ts";

/** A repeatable iterable. It yields `undefined` for an item that is filtered out, so that a long search can pause. */
export type LazyList<T> = Iterable<T | undefined>;

/** A message to encode, in which every field is optional and every list may be lazy. */
export type LazyDraft<T> = T extends Uint8Array | string | number | bigint | boolean | undefined
  ? T
  : T extends readonly (infer U)[]
    ? LazyList<LazyDraft<U>>
    : { readonly [K in keyof T]?: LazyDraft<T[K]> | undefined };

/** Encoded chunks. An empty one (`PAUSE`) only lets the caller yield to the event loop. */
export type Chunks = Generator<Buffer, void, void>;
export const PAUSE: Buffer = Buffer.alloc(0);

type Type = Message<unknown>;
type Values = Readonly<Record<string, unknown>>;

/** A chunk ends once it has this many items or bytes. */
const CHUNK_ITEMS = 256;
const CHUNK_BYTES = 256 * 1024;

export interface MeasuredMessage {
  readonly sizeBytes: number;
  chunks(): Chunks;
}

/** Computes the encoded size, and returns it with a generator of the chunks. Yields only `PAUSE` meanwhile. */
export function* measure(type: Type, draft: object): Generator<Buffer, MeasuredMessage, void> {
  const { plainValues, listFields } = splitListFields(type, draft as Values);
  const head = type.encode(plainValues);
  const parts: (() => Chunks)[] = [];
  let sizeBytes = head.length;
  for (const [field, list] of listFields) {
    const itemType = field.messageType?.();
    if (itemType !== undefined && hasLists(itemType) && (!field.isRepeated || someHaveLists(itemType, list)))
      for (const item of list) {
        const nested = yield* measure(itemType, item as object);
        const prefix = prefixOf(field, nested.sizeBytes);
        sizeBytes += prefix.length + nested.sizeBytes;
        parts.push(function* () {
          yield prefix;
          yield* nested.chunks();
        });
      }
    else {
      for (const group of groupsOf(type, field, list)) {
        sizeBytes += group.sizeBytes;
        yield PAUSE;
      }
      parts.push(function* () {
        for (const { items } of groupsOf(type, field, list))
          yield itemType === keyValue
            ? encodeRows(field.number, items as KeyValue[])
            : type.encode({ [field.name]: items });
      });
    }
  }
  return {
    sizeBytes,
    *chunks() {
      if (head.length > 0) yield head;
      for (const part of parts) yield* part();
    },
  };
}

/** The same JSON as `toJson` gives, except for the order of the fields. */
export function* jsonChunks(type: Type, draft: object): Chunks {
  const { plainValues, listFields } = splitListFields(type, draft as Values);
  const head = JSON.stringify(toJson(type, plainValues)).slice(0, -1);
  yield Buffer.from(head);
  let comma = head === "{" ? "" : ",";
  for (const [field, list] of listFields) {
    const opening = `${comma}"${field.protoName}":${field.isRepeated ? "[" : ""}`;
    if (!(yield* jsonItems(type, field, list, opening))) continue;
    if (field.isRepeated) yield Buffer.from("]");
    comma = ",";
  }
  yield Buffer.from("}");
}

/** Yields `opening` and the items as JSON. Returns false, and omits `opening`, if there are no items. */
function* jsonItems(
  type: Type,
  field: FieldEntry,
  list: LazyList<unknown>,
  opening: string,
): Generator<Buffer, boolean, void> {
  const itemType = field.messageType?.();
  let separator = opening;
  if (itemType !== undefined && hasLists(itemType))
    for (const item of list) {
      yield Buffer.from(separator);
      yield* jsonChunks(itemType, item as object);
      separator = ",";
    }
  else
    for (const { items } of groupsOf(type, field, list)) {
      const itemsJson = toJson(type, { [field.name]: items })[field.protoName];
      yield itemsJson === undefined ? PAUSE : Buffer.from(separator + JSON.stringify(itemsJson).slice(1, -1));
      if (itemsJson !== undefined) separator = ",";
    }
  return separator !== opening;
}

/** Separates the fields that are lists or may contain one. A single message counts as a list of one. */
function splitListFields(type: Type, values: Values) {
  const plainValues: Record<string, unknown> = {};
  const listFields: (readonly [FieldEntry, LazyList<unknown>])[] = [];
  for (const field of type.fieldsByNumber) {
    const value = field && values[field.name];
    if (field === undefined || value === undefined) continue;
    if (field.isRepeated) listFields.push([field, value as LazyList<unknown>]);
    else if (field.messageType !== undefined && hasLists(field.messageType())) listFields.push([field, [value]]);
    else plainValues[field.name] = value;
  }
  return { plainValues, listFields };
}

const typesWithLists = new Map<Type, boolean>();

function hasLists(type: Type): boolean {
  const fields = type.fieldsDescending;
  if (!typesWithLists.has(type))
    typesWithLists.set(
      type,
      fields.some(({ isRepeated }) => isRepeated) ||
        fields.some(({ messageType }) => messageType && hasLists(messageType())),
    );
  return typesWithLists.get(type)!;
}

/** The results of puts have none, although their type allows it. Such items are encoded together. */
const someHaveLists = (type: Type, items: LazyList<unknown>): boolean =>
  [...items].some((item) => splitListFields(type, item as Values).listFields.length > 0);

/** A group is empty if all of its items were left out. */
function* groupsOf(type: Type, field: FieldEntry, list: LazyList<unknown>) {
  let group = { items: [] as unknown[], sizeBytes: 0 };
  let scanned = 0;
  for (const item of list) {
    if (item !== undefined) {
      group.items.push(item);
      group.sizeBytes += sizeOfField(type, field, item);
    }
    if (++scanned < CHUNK_ITEMS && group.sizeBytes < CHUNK_BYTES) continue;
    yield group;
    group = { items: [], sizeBytes: 0 };
    scanned = 0;
  }
  if (group.items.length > 0) yield group;
}

/** The size of one value with its tag. Only scalars are encoded to find it, so no key's value is copied. */
function sizeOfField(type: Type, field: FieldEntry, value: unknown): number {
  if (field.kind === "int" && !field.isRepeated && (value as number) > 0)
    return varintSize(field.number * 8) + varintSize(value as number);
  if (field.kind === "key") return withPrefix(field, (value as string).length);
  const itemType = field.messageType?.();
  if (itemType === undefined) return type.encode({ [field.name]: field.isRepeated ? [value] : value }).length;
  return withPrefix(
    field,
    itemType === keyValue ? sizeOfRow(value as KeyValue) : sizeOfMessage(itemType, value as Values),
  );
}

const withPrefix = ({ number }: FieldEntry, size: number): number => varintSize(number * 8) + varintSize(size) + size;

const sizeOfMessage = (type: Type, values: Values): number =>
  type.fieldsDescending.reduce((sum, field) => {
    const value = values[field.name];
    return value === undefined || value === field.defaultValue ? sum : sum + sizeOfField(type, field, value);
  }, 0);

/** The tag and the length before a nested message. A tag is the field's number times 8, plus the wire type 2. */
function prefixOf({ number }: FieldEntry, sizeBytes: number): Buffer {
  const prefix = Buffer.allocUnsafe(varintSize(number * 8) + varintSize(sizeBytes));
  writeVarint(prefix, writeVarint(prefix, 0, number * 8 + 2), sizeBytes);
  return prefix;
}

/** A list of what `make` returns for each item. */
export const mapLazily = <S, T>(items: LazyList<S>, make: (item: S) => T): LazyList<T> => ({
  *[Symbol.iterator]() {
    for (const item of items) yield item === undefined ? undefined : make(item);
  },
});
