/** Parses the values in an RDB dump, by their type byte. */
import { MAX_TIME_MS } from "../store/encoding/value.ts";
import { badDump, type Dialect, damaged } from "./format.ts";
import { intsetItems, listpackItems, ziplistItems, zipmapItems } from "./packed.ts";
import {
  type Parser,
  readByte,
  readLength,
  readName,
  readPacked,
  readString,
  readTime,
  skipString,
  unsupported,
} from "./primitives.ts";
import { readStream } from "./streams.ts";
import type { RdbElement } from "./types.ts";
import { skipArray, skipBitmap, skipModuleValue, skipPathHash, skipRateLimiter } from "./unsupported-values.ts";

/** Redis 8.10 can store the names of fields once for many hashes. These are the lists of names, by their id. */
export type Templates = ReadonlyMap<number, readonly Buffer[]>;

type ValueReader = (templates: Templates) => Parser;
type Unpack = (bytes: Buffer) => Iterable<Buffer>;

/** How many items of a packed collection make one element, and which. */
type PackedLayout = readonly [items: number, make: (...items: Buffer[]) => RdbElement];

const field = (name: Buffer, value: Buffer, expiresAt?: number): RdbElement => ({
  kind: "field",
  field: name,
  value,
  expiresAt: expiresAt === undefined ? undefined : Math.min(expiresAt, MAX_TIME_MS),
});

function scored(member: Buffer, score: number): RdbElement {
  if (Number.isNaN(score)) throw damaged("a score that is not a number");
  return { kind: "scored", member, score: Object.is(score, -0) ? "-0" : String(score).replace("Infinity", "inf") };
}

const scoreIn = (text: Buffer): number => Number(text.toString("latin1").replace("inf", "Infinity"));

const ITEM: PackedLayout = [1, (value) => ({ kind: "item", value })];
const MEMBER: PackedLayout = [1, (value) => ({ kind: "member", value })];
const FIELD: PackedLayout = [2, (name, value) => field(name, value)];
const SCORED: PackedLayout = [2, (member, score) => scored(member, scoreIn(score))];
/** The time is 0 for a field that never expires. */
const EXPIRING_FIELD: PackedLayout = [3, (name, value, time) => field(name, value, Number(String(time)) || undefined)];

/** Reads a count, and then that many elements. */
const repeated = (read: () => Parser<RdbElement>): ValueReader =>
  function* () {
    for (let left = yield* readLength(); left > 0; left--) yield yield* read();
  };

/** A collection whose items are stored as separate strings. */
const plainElements = ([size, make]: PackedLayout): ValueReader =>
  repeated(function* () {
    const first = yield* readString();
    return size === 1 ? make(first) : make(first, yield* readString());
  });

/** A collection whose items are all packed into one string. */
function* packedElements(unpack: Unpack, [size, make]: PackedLayout): Parser {
  const items: Buffer[] = [];
  for (const item of yield* readPacked(unpack)) if (items.push(item) === size) yield make(...items.splice(0));
  if (items.length > 0) throw damaged("a packed collection with an incomplete element");
}

/** Old dumps have scores as text with a length before it. The highest lengths stand for values that are not finite. */
function* textScore(): Parser<number> {
  const length = yield* readByte();
  if (length < 253) return scoreIn(yield length);
  return [Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY][length - 253] as number;
}

/** A list stored as a chain of packed nodes. With `hasKinds` (Redis 7), each node says how it is stored. */
function* quicklist(hasKinds: boolean): Parser {
  for (let nodes = yield* readLength(); nodes > 0; nodes--) {
    // A long item is stored alone and unpacked, as a node of its own.
    if (hasKinds && (yield* readLength()) === 1) yield { kind: "item", value: yield* readString() };
    else yield* packedElements(hasKinds ? listpackItems : ziplistItems, ITEM);
  }
}

/** Begins with the earliest expiry. Each field then has its offset from that time plus 1, or 0 for no expiry. */
function* hashWithExpiries(): Parser {
  const earliest = yield* readTime();
  for (let left = yield* readLength(); left > 0; left--) {
    const distance = yield* readLength();
    yield field(yield* readString(), yield* readString(), distance === 0 ? undefined : earliest + distance - 1);
  }
}

export function* readFieldNames(): Parser<readonly Buffer[]> {
  const names: Buffer[] = [];
  for (let left = yield* readLength(); left > 0; left--) names.push(Buffer.from(yield* readName()));
  return names;
}

/** A payload of DUMP has its template with it: first 0 for a listpack of the names, or 1 for a plain list. */
function* ownTemplate(): Parser<readonly Buffer[]> {
  return (yield* readLength()) === 0 ? [...listpackItems(yield* readName())] : yield* readFieldNames();
}

function templateOf(templates: Templates, id: number): readonly Buffer[] {
  const names = templates.get(id);
  if (!names) throw damaged("a hash whose template is missing");
  return names;
}

function* plainValuesOf(names: readonly Buffer[]): Parser {
  for (const name of names) yield field(name, yield* readString());
}

/** The listpack has the template's id, then the values. */
function* packedValuesOf(namesOf: (id: number) => readonly Buffer[]): Parser {
  const [id, ...values] = yield* readPacked(listpackItems);
  if (!id) return;
  const names = namesOf(Number(String(id)));
  if (names.length !== values.length) throw damaged("a hash that does not fit its template");
  for (const [i, name] of names.entries()) yield field(name, values[i] as Buffer);
}

/** The whole key: without its expiries, a set would keep members that should go. */
const EXPIRING_SET = unsupported("key", "holds a set whose members expire, a feature of Redis 8.12");

/** The earliest expiry, then pairs of a member and its expiry. If all of those are 0, it is an ordinary set. */
function* packedSetWithExpiries(): Parser {
  yield* readTime();
  const items = [...(yield* readPacked(listpackItems))];
  if (items.length % 2 !== 0) throw damaged("a packed collection with an incomplete element");
  if (items.some((item, at) => at % 2 === 1 && String(item) !== "0")) yield EXPIRING_SET;
  else for (const value of items.filter((_, at) => at % 2 === 0)) yield { kind: "member", value };
}

/** Laid out like `hashWithExpiries`. Redis writes it only if a member expires. */
function* skipSetWithExpiries(): Parser {
  yield EXPIRING_SET;
  yield* readTime();
  for (let left = yield* readLength(); left > 0; left--) {
    yield* readLength();
    yield* skipString();
  }
}

/** The readers of the encodings that Redis and Valkey share, by type byte (`RDB_TYPE_*` in Redis' rdb.h). */
const SHARED_READERS: Readonly<Record<number, ValueReader>> = {
  0: function* () {
    yield { kind: "string", value: yield* readString() };
  },
  1: plainElements(ITEM),
  2: plainElements(MEMBER),
  3: repeated(function* () {
    return scored(yield* readString(), yield* textScore());
  }),
  4: plainElements(FIELD),
  5: repeated(function* () {
    return scored(yield* readString(), (yield 8).readDoubleLE());
  }),
  7: skipModuleValue,
  9: () => packedElements(zipmapItems, FIELD),
  10: () => packedElements(ziplistItems, ITEM),
  11: () => packedElements(intsetItems, MEMBER),
  12: () => packedElements(ziplistItems, SCORED),
  13: () => packedElements(ziplistItems, FIELD),
  14: () => quicklist(false),
  15: () => readStream(1),
  16: () => packedElements(listpackItems, FIELD),
  17: () => packedElements(listpackItems, SCORED),
  18: () => quicklist(true),
  19: () => readStream(2),
  20: () => packedElements(listpackItems, MEMBER),
  21: () => readStream(3),
};

/** From type byte 22 on, Redis and Valkey give the same numbers different meanings. */
const READERS: Readonly<Record<Dialect, Readonly<Record<number, ValueReader>>>> = {
  redis: {
    ...SHARED_READERS,
    24: hashWithExpiries,
    25: function* () {
      yield* readTime();
      yield* packedElements(listpackItems, EXPIRING_FIELD);
    },
    26: () => readStream(4),
    27: () => readStream(5),
    28: skipArray,
    29: function* () {
      const names = yield* ownTemplate();
      yield* packedValuesOf(() => names);
    },
    30: (templates) => packedValuesOf((id) => templateOf(templates, id)),
    31: function* () {
      yield* plainValuesOf(yield* ownTemplate());
    },
    32: function* (templates) {
      yield* plainValuesOf(templateOf(templates, yield* readLength()));
    },
    33: skipBitmap,
    34: packedSetWithExpiries,
    35: skipSetWithExpiries,
    36: skipRateLimiter,
  },
  valkey: {
    ...SHARED_READERS,
    22: repeated(function* () {
      const [name, value, time] = [yield* readString(), yield* readString(), yield* readTime()];
      return field(name, value, time === -1 ? undefined : time);
    }),
    23: skipPathHash,
  },
};

export const isKnownType = (code: number, dialect: Dialect): boolean => code in READERS[dialect];

/** Yields the elements of one value. Throws for an unknown encoding, since nothing tells where that ends. */
export function readValue(code: number, dialect: Dialect, templates: Templates = new Map()): Parser {
  const read = READERS[dialect][code];
  if (!read) throw badDump(`has a value of kind ${code}, which this program can neither read nor pass over`);
  return read(templates);
}
