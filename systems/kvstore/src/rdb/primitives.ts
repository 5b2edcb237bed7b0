/**
 * Parses the primitives of the RDB format: lengths, strings and times.
 *
 * A parser is a generator. `yield n` asks for n bytes and evaluates to them (reader.ts supplies them); `yield element`
 * emits a result. So it is written as if all data were there, but holds only one element in memory.
 */

import { MAX_VALUE_BYTES } from "../store/apply/operations.ts";
import { MAX_TIME_MS } from "../store/encoding/value.ts";
import { chargeMemory, chargeSteps, OBJECT_BYTES } from "../store/meter.ts";
import { damaged } from "./format.ts";
import { decompress } from "./lzf.ts";
import type { RdbElement, Unsupported } from "./types.ts";

export type Parser<T = void> = Generator<number | RdbElement, T, Buffer>;

export const unsupported = (scope: Unsupported["scope"], reason: string): Unsupported => ({
  kind: "unsupported",
  scope,
  reason,
});

/** A first byte from this one on says how a string is encoded, instead of beginning its length. */
const ENCODED = 0xc0;
const LZF = 0xc3;
const LENGTH_32 = 0x80;
const LENGTH_64 = 0x81;

export function* readByte(): Parser<number> {
  return (yield 1)[0] as number;
}

/** The first byte's top two bits give the form: 00 for 6 bits, 01 for 14 bits, 10 for 32 or 64 bits that follow. */
function* lengthFrom(first: number): Parser<number> {
  if (first < 0x40) return first;
  if (first < 0x80) return ((first & 63) << 8) | (yield* readByte());
  if (first === LENGTH_32) return (yield 4).readUInt32BE();
  if (first === LENGTH_64) return Number((yield 8).readBigUInt64BE());
  throw damaged("a length of no known form");
}

export function* readLength(): Parser<number> {
  return yield* lengthFrom(yield* readByte());
}

/** A length of which all 64 bits matter. */
export function* readLongLength(): Parser<bigint> {
  const first = yield* readByte();
  return first === LENGTH_64 ? (yield 8).readBigUInt64BE() : BigInt(yield* lengthFrom(first));
}

export function* skipLengths(count: number): Parser {
  for (let left = count; left > 0; left--) yield* readLength();
}

/** Milliseconds since 1970, which may be negative. A time after the year 10889 becomes that year. */
export function* readTime(): Parser<number> {
  return Math.min(MAX_TIME_MS, Number((yield 8).readBigInt64LE()));
}

/** Stands for a string that was passed over. */
export const TOO_LONG = Buffer.alloc(0);
const SKIP_BYTES = 64 * 1024;

/** Reads a string. One longer than MAX_VALUE_BYTES is skipped, and its length is returned instead. */
function* stringOrLength(): Parser<Buffer | number> {
  const first = yield* readByte();
  chargeMemory(OBJECT_BYTES);
  if (first >= ENCODED && first !== LZF) return yield* integerText(first - ENCODED);
  const storedBytes = first === LZF ? yield* readLength() : yield* lengthFrom(first);
  const length = first === LZF ? yield* readLength() : storedBytes;
  chargeMemory(length);
  if (Math.max(storedBytes, length) <= MAX_VALUE_BYTES)
    return first === LZF ? decompress(yield storedBytes, length) : yield length;
  for (let left = storedBytes; left > 0; left -= SKIP_BYTES) yield Math.min(left, SKIP_BYTES);
  return length;
}

function* integerText(encoding: number): Parser<Buffer> {
  if (encoding > 2) throw damaged("a string of no known encoding");
  const size = 2 ** encoding;
  return Buffer.from(String((yield size).readIntLE(0, size)));
}

/** A string in the value of a key. One that is too long is reported, and `TOO_LONG` is returned in its place. */
export function* readString(): Parser<Buffer> {
  const found = yield* stringOrLength();
  if (typeof found !== "number") return found;
  yield unsupported("key", `has a value of ${found} bytes, and at most ${MAX_VALUE_BYTES} are allowed`);
  return TOO_LONG;
}

/** A string that can't be left out, such as a key. */
export function* readName(): Parser<Buffer> {
  const found = yield* stringOrLength();
  if (typeof found === "number") throw damaged(`a name of ${found} bytes`);
  return found;
}

export function* skipString(): Parser {
  yield* stringOrLength();
}

/** The items of a string that holds a packed collection. */
export function* readPacked(unpack: (bytes: Buffer) => Iterable<Buffer>): Parser<Iterable<Buffer>> {
  const bytes = yield* readString();
  return bytes === TOO_LONG ? [] : unpack(bytes);
}

const NAME_LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/** A module's id has nine letters of six bits, then ten bits for its version. */
export function* readModuleName(): Parser<string> {
  const id = yield* readLongLength();
  return Array.from({ length: 9 }, (_, i) => NAME_LETTERS[Number((id >> BigInt(58 - 6 * i)) & 63n)]).join("");
}

/** Modules tag each value, so it can be skipped: 1 and 2 integers, 3 a float, 4 a double, 5 a string, 0 the end. */
export function* skipModuleData(): Parser {
  for (let tag = yield* readLength(); tag !== 0; tag = yield* readLength()) {
    chargeSteps(1);
    if (tag <= 2) yield* readLength();
    else if (tag <= 4) yield tag === 3 ? 4 : 8;
    else if (tag === 5) yield* skipString();
    else throw damaged("data of a module in no known form");
  }
}

export const NO_EVICTION = unsupported("extra", "is marked NO-EVICT by BLESS, a feature of Redis 8.12");

/** What modules attach to a key since Redis 8.6. */
export function* readKeyMetadata(): Parser<Unsupported> {
  for (let left = yield* readLength(); left > 0; left--) {
    yield 4;
    yield* skipModuleData();
  }
  return unsupported("extra", "has metadata of a module");
}
