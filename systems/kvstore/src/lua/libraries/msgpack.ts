/** Lua's `cmsgpack`. Strings are treated as bytes. The hex numbers are MessagePack's format tags (msgpack.org). */
import { allocate, fromLatin1 } from "../../buffers.ts";
import type { Arguments, Library } from "../arguments.ts";
import { LuaTable } from "../table.ts";
import type { Value } from "../values.ts";

/** Deeper tables are written as nil, as in Redis. */
const MAX_DEPTH = 16;

/** The tags of a string, array or map whose length takes 8, 16 or 32 bits; 0 where there is no 8-bit form. */
const STRING_TAGS = [0xd9, 0xda, 0xdb] as const;
const ARRAY_TAGS = [0, 0xdc, 0xdd] as const;
const MAP_TAGS = [0, 0xde, 0xdf] as const;

class Writer {
  #bytes = allocate(256);
  #size = 0;

  get text(): string {
    return this.#bytes.toString("latin1", 0, this.#size);
  }

  value(args: Arguments, value: Value, depth: number): void {
    args.machine.step();
    if (typeof value === "string") {
      this.#head(value.length, 0xa0, 32, STRING_TAGS);
      const at = this.#reserve(value.length);
      this.#bytes.write(value, at, "latin1");
    } else if (typeof value === "number") this.#number(value);
    else if (typeof value === "boolean") this.#byte(value ? 0xc3 : 0xc2);
    else if (value instanceof LuaTable && value.type === "table" && depth < MAX_DEPTH) this.#table(args, value, depth);
    else this.#byte(0xc0);
  }

  /** Returns where the next `length` bytes begin. */
  #reserve(length: number): number {
    const at = this.#size;
    this.#size += length;
    if (this.#size > this.#bytes.length) {
      const larger = allocate(2 * this.#size);
      this.#bytes.copy(larger, 0, 0, at);
      this.#bytes = larger;
    }
    return at;
  }

  #byte(value: number): void {
    const at = this.#reserve(1);
    this.#bytes[at] = value;
  }

  #table(args: Arguments, table: LuaTable, depth: number): void {
    const entries: (readonly [Value, Value])[] = [];
    for (let entry = table.next(undefined); entry; entry = table.next(entry[0])) entries.push(entry);
    if (entries.length === table.length && !table.items.includes(undefined)) {
      this.#head(entries.length, 0x90, 16, ARRAY_TAGS);
      for (const [, item] of entries) this.value(args, item, depth + 1);
      return;
    }
    this.#head(entries.length, 0x80, 16, MAP_TAGS);
    for (const [key, item] of entries) {
      this.value(args, key, depth + 1);
      this.value(args, item, depth + 1);
    }
  }

  #head(
    length: number,
    fixTag: number,
    fixLimit: number,
    [tag8, tag16, tag32]: readonly [number, number, number],
  ): void {
    if (length < fixLimit) this.#byte(fixTag | length);
    else if (tag8 !== 0 && length < 0x100) this.#unsigned(tag8, length, 1);
    else this.#unsigned(length < 0x10000 ? tag16 : tag32, length, length < 0x10000 ? 2 : 4);
  }

  #unsigned(tag: number, value: number, size: number): void {
    const at = this.#reserve(1 + size);
    this.#bytes[at] = tag;
    this.#bytes.writeUIntBE(value, at + 1, size);
  }

  #number(value: number): void {
    if (!Number.isInteger(value) || Math.abs(value) >= 2 ** 63) this.#float(value);
    else if (value >= 0) this.#positive(value);
    else this.#negative(value);
  }

  #positive(value: number): void {
    if (value < 0x80) this.#byte(value);
    else if (value < 0x100) this.#unsigned(0xcc, value, 1);
    else if (value < 0x10000) this.#unsigned(0xcd, value, 2);
    else if (value < 2 ** 32) this.#unsigned(0xce, value, 4);
    else this.#long(0xcf, value);
  }

  #negative(value: number): void {
    if (value >= -32) this.#byte(value & 0xff);
    else if (value >= -0x80) this.#unsigned(0xd0, value & 0xff, 1);
    else if (value >= -0x8000) this.#unsigned(0xd1, value & 0xffff, 2);
    else if (value >= -(2 ** 31)) this.#unsigned(0xd2, value >>> 0, 4);
    else this.#long(0xd3, value);
  }

  #long(tag: number, value: number): void {
    const at = this.#reserve(9);
    this.#bytes[at] = tag;
    this.#bytes.writeBigUInt64BE(BigInt.asUintN(64, BigInt(value)), at + 1);
  }

  #float(value: number): void {
    const isShort = Object.is(Math.fround(value), value);
    const at = this.#reserve(isShort ? 5 : 9);
    this.#bytes[at] = isShort ? 0xca : 0xcb;
    if (isShort) this.#bytes.writeFloatBE(value, at + 1);
    else this.#bytes.writeDoubleBE(value, at + 1);
  }
}

class Reader {
  at: number;
  readonly #args: Arguments;
  /** A Lua string. Taking parts of it is cheaper than decoding each from a Buffer. */
  readonly #bytes: string;

  constructor(args: Arguments, bytes: string, at: number) {
    this.#args = args;
    this.#bytes = bytes;
    this.at = at;
  }

  get atEnd(): boolean {
    return this.at >= this.#bytes.length;
  }

  value(depth = 0): Value {
    this.#args.machine.step();
    const tag = this.#unsigned(1);
    // The "fix" formats hold a small integer or a length in the tag itself.
    if (tag < 0x80) return tag;
    if (tag < 0x90) return this.#map(tag & 15, depth);
    if (tag < 0xa0) return this.#list(tag & 15, depth);
    if (tag < 0xc0) return this.#text(tag & 31);
    if (tag >= 0xe0) return tag - 0x100;
    const read = READERS[tag];
    if (!read) throw this.#args.machine.error("Bad data format in input.");
    return read(this, depth);
  }

  take(size: number): Buffer {
    return fromLatin1(this.#text(size));
  }

  text(sizeBytes: number): string {
    return this.#text(this.#unsigned(sizeBytes));
  }

  list(sizeBytes: number, depth: number): Value {
    return this.#list(this.#unsigned(sizeBytes), depth);
  }

  map(sizeBytes: number, depth: number): Value {
    return this.#map(this.#unsigned(sizeBytes), depth);
  }

  /** Returns where the next `size` bytes begin, and advances past them. */
  #skip(size: number): number {
    const at = this.at;
    if (at < 0 || at + size > this.#bytes.length) throw this.#args.machine.error("Missing bytes in input.");
    this.at += size;
    return at;
  }

  #unsigned(size: number): number {
    let value = 0;
    for (let at = this.#skip(size); at < this.at; at++) value = value * 256 + this.#bytes.charCodeAt(at);
    return value;
  }

  #text(length: number): string {
    const at = this.#skip(length);
    return this.#bytes.slice(at, this.at);
  }

  #checkDepth(depth: number): void {
    if (depth > 1000) throw this.#args.machine.error("Found too many nested data structures");
  }

  #list(length: number, depth: number): LuaTable {
    this.#checkDepth(depth);
    const table = new LuaTable();
    for (let i = 1; i <= length; i++) table.set(i, this.value(depth + 1));
    return table;
  }

  #map(length: number, depth: number): LuaTable {
    this.#checkDepth(depth);
    const table = new LuaTable();
    for (let i = 0; i < length; i++) table.set(this.value(depth + 1), this.value(depth + 1));
    return table;
  }
}

/** By tag, from 0xc0 on: nil, booleans, binary, floats, unsigned and signed integers, strings, arrays and maps. */
const READERS: Readonly<Record<number, (reader: Reader, depth: number) => Value>> = {
  192: () => undefined,
  194: () => false,
  195: () => true,
  196: (reader) => reader.text(1),
  197: (reader) => reader.text(2),
  198: (reader) => reader.text(4),
  202: (reader) => reader.take(4).readFloatBE(0),
  203: (reader) => reader.take(8).readDoubleBE(0),
  204: (reader) => reader.take(1).readUInt8(0),
  205: (reader) => reader.take(2).readUInt16BE(0),
  206: (reader) => reader.take(4).readUInt32BE(0),
  207: (reader) => Number(reader.take(8).readBigUInt64BE(0)),
  208: (reader) => reader.take(1).readInt8(0),
  209: (reader) => reader.take(2).readInt16BE(0),
  210: (reader) => reader.take(4).readInt32BE(0),
  211: (reader) => Number(reader.take(8).readBigInt64BE(0)),
  217: (reader) => reader.text(1),
  218: (reader) => reader.text(2),
  219: (reader) => reader.text(4),
  220: (reader, depth) => reader.list(2, depth),
  221: (reader, depth) => reader.list(4, depth),
  222: (reader, depth) => reader.map(2, depth),
  223: (reader, depth) => reader.map(4, depth),
};

/** Reads at most `limit` values, beginning at `offset`. */
function read(args: Arguments, limit: number, offset: number): { readonly values: Value[]; readonly next: number } {
  const reader = new Reader(args, args.text(1), offset);
  const values: Value[] = [];
  while (!reader.atEnd && values.length < limit) values.push(reader.value());
  return { values, next: reader.atEnd ? -1 : reader.at };
}

const readWithOffset = (args: Arguments, limit: number, offset: number): readonly Value[] => {
  const { values, next } = read(args, limit, offset);
  return [next, ...values];
};

export const MSGPACK_LIBRARY: Library = {
  pack: (args) => {
    if (args.values.length === 0) throw args.error(0, "MessagePack pack needs input.");
    const writer = new Writer();
    for (const value of args.values) writer.value(args, value, 0);
    return [writer.text];
  },
  unpack: (args) => read(args, Number.POSITIVE_INFINITY, 0).values,
  unpack_one: (args) => readWithOffset(args, 1, args.integer(2, 0)),
  unpack_limit: (args) => readWithOffset(args, args.integer(2), args.integer(3, 0)),
};
