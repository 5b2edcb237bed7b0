/**
 * Reads a Redis dump (versions 1 to 12) key by key. The parser is a generator that yields how many bytes it needs, and
 * continues when it receives them. So it is written as if all data were there, but holds only one key in memory.
 */
import { KvStoreError } from "../errors.ts";
import { hold, OBJECT_BYTES } from "../store/meter.ts";
import { Crc64 } from "./crc64.ts";
import { decompress } from "./lzf.ts";
import type { RdbKey, RdbLibrary } from "./types.ts";
import { readValue } from "./values.ts";

/** Yields the number of bytes that it needs, and receives them. */
export type Parser<T> = Generator<number, T, Buffer>;

/** The newest version that can be read, of Redis 7.4. */
const MAX_VERSION = 12;
/** Redis allows no longer strings. */
const MAX_STRING = 512 * 1024 * 1024;

export const OPCODE = {
  function2: 0xf5,
  moduleAux: 0xf7,
  idle: 0xf8,
  frequency: 0xf9,
  aux: 0xfa,
  resize: 0xfb,
  expiryMs: 0xfc,
  expiryS: 0xfd,
  select: 0xfe,
  end: 0xff,
} as const;

export const badDump = (why: string): KvStoreError =>
  new KvStoreError("bad-snapshot", `The dump can't be used: ${why}.`);

/** Reads a length. With `isEncoding`, the value says instead how a string is encoded. */
function* lengthOrEncoding(): Parser<{ readonly value: number; readonly isEncoding: boolean }> {
  const first = (yield 1)[0] as number;
  const kind = first >> 6;
  if (kind === 0) return { value: first & 63, isEncoding: false };
  if (kind === 1) return { value: ((first & 63) << 8) | ((yield 1)[0] as number), isEncoding: false };
  if (kind === 3) return { value: first & 63, isEncoding: true };
  if (first === 0x80) return { value: (yield 4).readUInt32BE(), isEncoding: false };
  if (first === 0x81) return { value: Number((yield 8).readBigUInt64BE()), isEncoding: false };
  throw badDump("it has a length of no known form");
}

export function* readLength(): Parser<number> {
  const { value, isEncoding } = yield* lengthOrEncoding();
  if (isEncoding) throw badDump("it has an encoding in the place of a length");
  return value;
}

export function* readString(): Parser<Buffer> {
  const { value, isEncoding } = yield* lengthOrEncoding();
  if (!isEncoding) {
    if (value > MAX_STRING) throw badDump(`it has a string of ${value} bytes`);
    hold(OBJECT_BYTES + value);
    return Buffer.from(yield value);
  }
  hold(OBJECT_BYTES);
  if (value === 0) return Buffer.from(String((yield 1).readInt8()));
  if (value === 1) return Buffer.from(String((yield 2).readInt16LE()));
  if (value === 2) return Buffer.from(String((yield 4).readInt32LE()));
  if (value !== 3) throw badDump("it has a string of no known encoding");
  const compressed = yield* readLength();
  const length = yield* readLength();
  if (compressed > MAX_STRING || length > MAX_STRING) throw badDump("it has a string that is too long");
  hold(length);
  return decompress(yield compressed, length);
}

type Found = (item: RdbKey | RdbLibrary) => void;

/** Calls `found` for each key and library as soon as it is read. */
function* readDump(found: Found): Parser<number> {
  const magic = (yield 9).toString("latin1");
  const version = Number(magic.slice(5));
  if (!/^REDIS\d{4}$/.test(magic)) throw badDump("it does not begin as one of Redis does");
  if (version > MAX_VERSION) throw badDump(`it is of version ${version}, and this program reads up to ${MAX_VERSION}`);
  let database = 0;
  let expiresAt: number | undefined;
  for (;;) {
    const code = (yield 1)[0] as number;
    if (code === OPCODE.end) return version;
    if (code === OPCODE.select) database = yield* readLength();
    else if (code === OPCODE.expiryMs) expiresAt = Number((yield 8).readBigInt64LE());
    else if (code === OPCODE.expiryS) expiresAt = (yield 4).readInt32LE() * 1000;
    else if (code === OPCODE.frequency) yield 1;
    else if (code === OPCODE.idle) yield* readLength();
    else if (code === OPCODE.function2) found({ library: yield* readString() });
    else if (code === OPCODE.resize || code === OPCODE.aux) {
      const read = code === OPCODE.aux ? readString : readLength;
      yield* read();
      yield* read();
    } else if (code === OPCODE.moduleAux)
      throw badDump("it has data of a module, which only Redis with that module reads");
    else {
      const key = yield* readString();
      found({ database, key, expiresAt, value: yield* readValue(code, key) });
      expiresAt = undefined;
    }
  }
}

/** Rejects with `bad-snapshot` if the dump is damaged, cut short, or contains data that only Redis can use. */
export async function* rdbItems(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<RdbKey | RdbLibrary> {
  let items: (RdbKey | RdbLibrary)[] = [];
  const parser = readDump((item) => items.push(item));
  const crc = new Crc64();
  const feed = new Feed();
  let next = parser.next();
  for await (const chunk of chunks) {
    feed.push(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength));
    while (!next.done) {
      const bytes = feed.take(next.value);
      if (!bytes) break;
      crc.add(bytes);
      next = parser.next(bytes);
    }
    yield* items;
    items = [];
  }
  if (!next.done) throw badDump("it is cut short");
  const sum = next.value >= 5 ? feed.take(8) : undefined;
  // Redis writes zeros if checksums are turned off.
  if (sum?.some((byte) => byte !== 0) && !sum.equals(crc.bytes)) throw badDump("its checksum does not match");
}

/** Holds the received bytes, and returns them in the sizes that the parser needs. */
class Feed {
  #held: Buffer[] = [];
  #size = 0;

  push(chunk: Buffer): void {
    this.#held.push(chunk);
    this.#size += chunk.length;
  }

  take(length: number): Buffer | undefined {
    if (length > this.#size) return undefined;
    this.#size -= length;
    const [first] = this.#held;
    if (length === 0 || !first) return Buffer.alloc(0);
    if (first.length >= length) {
      this.#held[0] = first.subarray(length);
      if (first.length === length) this.#held.shift();
      return first.subarray(0, length);
    }
    const all = Buffer.concat(this.#held);
    this.#held = all.length > length ? [all.subarray(length)] : [];
    return all.subarray(0, length);
  }
}
