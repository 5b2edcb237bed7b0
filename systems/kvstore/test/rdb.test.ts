/** The parser of Redis dumps, on bytes that are put together here. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { KvStoreError } from "../src/errors.ts";
import { listpackOf } from "../src/rdb/packed.ts";
import { elementsInPayload, withFooter } from "../src/rdb/payload.ts";
import { elementsOf } from "../src/rdb/reader.ts";
import type { RdbElement, RdbKey, RdbValue } from "../src/rdb/types.ts";
import { dumpOf, type RdbTarget } from "../src/rdb/writer.ts";

async function* streamOf<T>(items: Iterable<T>): AsyncGenerator<T> {
  yield* items;
}

async function read(chunks: Iterable<Buffer>): Promise<RdbElement[]> {
  const elements: RdbElement[] = [];
  for await (const some of elementsOf(streamOf(chunks))) elements.push(...some);
  return elements;
}

const linesOf = async (bytes: Buffer): Promise<string[]> =>
  (await read([...bytes].map((byte) => Buffer.of(byte)))).map((element) => Object.values(element).join(" ").trim());

type Part = string | Buffer | number;

/** A string gets its length before it. */
const bytesOf = (...parts: Part[]): Buffer =>
  Buffer.concat(
    parts.map((part) =>
      typeof part === "number" ? Buffer.of(part) : Buffer.from([part.length, ...Buffer.from(part)]),
    ),
  );

/** Without a checksum, so that damage reaches every part of the parser. */
const dump = (header: string, ...parts: Part[]): Buffer =>
  Buffer.concat([Buffer.from(header), bytesOf(...parts, 0xff), Buffer.alloc(Number(header.slice(6)) < 5 ? 0 : 8)]);

const listpack = (...items: (string | number)[]): Buffer =>
  listpackOf(items.map((item) => (typeof item === "string" ? Buffer.from(item) : item)));

const ZIPLIST = Buffer.of(16, 0, 0, 0, 13, 0, 0, 0, 2, 0, 0, 1, 0x61, 3, 0xf3, 0xff);
const ZIPMAP = Buffer.of(1, 1, 0x66, 1, 0, 0x76, 0xff);
const OLD = dump("REDIS0003", 10, "l", ZIPLIST, 9, "m", ZIPMAP, 3, "z", 2, "a", "1.5", "b", 254);

const MODULE_ID = [0x81, 0x45, 0xe2, 0x52, 0x38, 0xdf, 0x91, 0x2c, 0x03];
const MODULE_DATA = [2, 7, 5, "text", 3, 0, 0, 0, 0, 0];
const OF_MODULES = dump(
  "REDIS0013",
  ...[0xf7, ...MODULE_ID, 2, 1, ...MODULE_DATA],
  ...[7, "doc", ...MODULE_ID, ...MODULE_DATA],
  ...[0xf3, 1, 0, 0, 0, 0, ...MODULE_DATA, 0, "tagged", "v"],
);

const WITH_TEMPLATES = dump(
  "REDIS0015",
  ...[0xf2, 4, 2, "age", "name"],
  ...[30, "packed", listpack(4, 30, "Ann")],
  ...[32, "plain", 4, "31", "Bob"],
);

const PACKED = dump(
  "REDIS0012",
  ...[0xf4, 5, 1, 0, 0xfe, 2, 0xf9, 9, 0xf8, 1],
  ...[18, "list", 2, 2, listpack("a", 1, -5000), 1, "plain"],
  ...[17, "scores", listpack("a", "-inf", "b", 2)],
  ...[11, "numbers", Buffer.of(2, 0, 0, 0, 1, 0, 0, 0, 7, 0)],
  ...[25, "fields", 1, 0, 0, 0, 0, 0, 0, 0, listpack("f", "v", 1, "g", "w", 0)],
  ...[0, "compressed", 0xc3, 5, 10, 0, 0x61, 0xe0, 0, 0],
);

const [b, LAST] = [(text: string) => Buffer.from(text), 2n ** 128n - 1n];
const consumer = { name: b("c"), seenAt: 5, activeAt: 4, pending: 1, owned: [LAST - 1n] };
const pending = [{ id: LAST - 1n, consumer: b("c"), deliveredAt: 3, deliveries: 2 }];
const VALUES: readonly RdbValue[] = [
  { type: "hash", fields: [9, undefined, 7].map((expiresAt, i) => ({ field: b(`f${i}`), value: b("v"), expiresAt })) },
  { type: "zset", size: 1, scored: [{ name: b("m"), score: 0.1 }] },
  {
    type: "stream",
    ...{ size: 2, oldest: 1n, lastId: LAST, maxDeletedId: LAST - 1n, added: 3 },
    entries: [1n, LAST].map((id) => ({ id, fields: [b("f"), b("v")] })),
    groups: [{ name: b("g"), lastId: LAST, entriesRead: 3, pending, consumers: [consumer] }],
  },
];

async function written(target: RdbTarget): Promise<Buffer> {
  const keys = VALUES.map((value): RdbKey => ({ database: 1, key: b(value.type), expiresAt: 99, value }));
  const chunks: Buffer[] = [];
  for await (const chunk of dumpOf(streamOf(keys), target)) chunks.push(chunk);
  return Buffer.concat(chunks);
}

describe("an RDB dump", () => {
  it("of an old version is read: ziplists, zipmaps, scores as text", async () => {
    expect(await linesOf(OLD)).toEqual([
      ...["key 0 l", "item a", "item 2"],
      ...["key 0 m", "field f v"],
      ...["key 0 z", "scored a 1.5", "scored b inf"],
    ]);
  });

  it("is parsed past module data, which is reported as unsupported", async () => {
    expect(await linesOf(OF_MODULES)).toEqual([
      "unsupported dump has data of the module type ReJSON-RL",
      ...["key 0 doc", "unsupported key has a value of the module type ReJSON-RL"],
      ...["key 0 tagged", "unsupported extra has metadata of a module", "string v"],
    ]);
  });

  it.each(["REDIS0017", "REDIS0018", "VALKEY081", "VALKEY082"])("is read by its values: %s", async (header) => {
    expect(await linesOf(dump(header, 0, "k", "v"))).toEqual(["key 0 k", "string v"]);
  });

  const NO_TIME = Array<number>(8).fill(0);
  const packedSet = (expiry: string) => [...NO_TIME, listpackOf(["a", "0", "b", expiry].map((item) => b(item)))];

  it.each<[string, string, Part[]]>([
    ["a path hash", "VALKEY081", [23, "k", 2, "a", 1, "f", "v", "a/b", 2, "f", "v", "g", "w"]],
    ["a Roaring bitmap", "REDIS0017", [33, "k", 9, "bits"]],
    ["a set whose members expire", "REDIS0017", [34, "k", ...packedSet("1900000000000")]],
    ["a set whose members expire", "REDIS0017", [35, "k", ...NO_TIME, 2, 0, "a", 1, "b"]],
    ["a GCRA rate limiter", "REDIS0017", [36, "k", 0x81, ...NO_TIME]],
  ])("is parsed past %s, which is reported by its name", async (name, header, parts) => {
    expect(await linesOf(dump(header, ...parts, 0, "next", "v"))).toEqual([
      ...["key 0 k", expect.stringContaining(`unsupported key holds ${name}`)],
      ...["key 0 next", "string v"],
    ]);
  });

  it("yields a key that is never evicted, and a set whose members no longer expire", async () => {
    expect(await linesOf(dump("REDIS0017", 0xf1, 0, "k", "v", 34, "set", ...packedSet("0")))).toEqual([
      ...["key 0 k", expect.stringContaining("unsupported extra is marked NO-EVICT"), "string v"],
      ...["key 0 set", "member a", "member b"],
    ]);
  });

  it("yields ordinary hashes where Redis used hash templates", async () => {
    expect(await linesOf(WITH_TEMPLATES)).toEqual([
      ...["key 0 packed", "field age 30", "field name Ann"],
      ...["key 0 plain", "field age 31", "field name Bob"],
    ]);
  });

  it.each(["redis7.4", "valkey9"] as const)(
    "written for %s keeps field TTLs and full 128-bit stream ids",
    async (target) => {
      expect(await linesOf(await written(target))).toEqual([
        ...["key 1 hash 99", "field f0 v 9", "field f1 v", "field f2 v 7", "key 1 zset 99", "scored m 0.1"],
        ...["key 1 stream 99", "entry 1 f,v", `entry ${LAST} f,v`, `stream false ${LAST} ${LAST - 1n} 3`],
        ...[`group g ${LAST} 3`, "consumer g c 5 4", `pending g c ${LAST - 1n} 3 2`],
      ]);
    },
  );

  it("is streamed: a collection's elements are yielded before its end is read", async () => {
    const endless = function* (): Generator<Buffer> {
      yield Buffer.concat([b("REDIS0009"), bytesOf(1, "list", 0x80, 0xff, 0xff, 0xff, 0xff)]);
      for (;;) yield bytesOf("item");
    };
    let count = 0;
    for await (const elements of elementsOf(streamOf(endless()))) {
      count += elements.length;
      if (count > 100) break;
    }
    expect(count).toBe(101);
  });

  it.each([
    [dump("REDIS0099"), /version 99/],
    [dump("VALKEY081", 0xf2), /forkless sync/],
    [dump("REDIS0018", 0xf0), /the opcode 240/],
    [dump("REDIS0018", 37, "new"), /value of kind 37.*the last key was "new"/],
    [b("not a dump at all"), /does not begin/],
    [dump("REDIS0009", 6, "k"), /value of kind 6.*the last key was "k"/],
    [dump("VALKEY080", 24, "k"), /value of kind 24/],
    [dump("VALKEY080", 0xf3), /imported slots/],
    [dump("REDIS0009", 0, "k", 0xc3, 1, 0x7f, 0xff, 0), /damaged: it has a compressed string/],
    [dump("REDIS0009", 0, "k", 60), /cut short/],
    [dump("REDIS0009").subarray(0, -1), /checksum is missing/],
    [Buffer.concat([dump("REDIS0009"), b("*1\r\n$4\r\nPING\r\n")]), /append-only file/],
    [Buffer.concat([dump("REDIS0009"), dump("REDIS0009")]), /more bytes after its end/],
  ])("that can't be parsed is refused with the reason (%#)", async (bytes, reason) => {
    await expect(read([bytes])).rejects.toThrow(reason);
  });

  it("with random corruption is parsed or refused, the same way however it is split into chunks", async () => {
    const made = await Promise.all((["redis5", "redis7.4", "valkey9"] as const).map(written));
    const sound = [OLD, OF_MODULES, WITH_TEMPLATES, PACKED, ...made.map((bytes) => bytes.fill(0, bytes.length - 8))];
    for (const bytes of sound) await read([bytes]);
    const refusal = (error: unknown): string => {
      if (error instanceof KvStoreError && error.code === "bad-snapshot") return error.message;
      throw error;
    };
    const changes = fc.array(fc.tuple(fc.noBias(fc.nat()), fc.nat(255)), { minLength: 1, maxLength: 3 });
    const property = fc.property(fc.constantFrom(...sound), changes, fc.nat(), async (start, changed, cut) => {
      const bytes = Buffer.from(start);
      for (const [at, byte] of changed) bytes[9 + (at % (bytes.length - 17))] = byte;
      const halves = [bytes.subarray(0, cut % bytes.length), bytes.subarray(cut % bytes.length)];
      const outcome = (chunks: Buffer[]) => read(chunks).then((elements) => elements.length, refusal);
      return (await outcome(halves)) === (await outcome([bytes]));
    });
    await fc.assert(property, { numRuns: 600 });
  });
});

it.each<[number, Part[], RegExp]>([
  [17, [0, "v"], /^string,v$/],
  [81, [0, "v"], /^string,v$/],
  [82, [0, "v"], /^string,v$/],
  [81, [23, 0], /^unsupported,key,holds a path hash/],
  [82, [24, 0], /^unsupported,key,has a value of kind 24, from a later release/],
  [18, [0, "v", 1], /unsupported,key,has more than its value/],
])("a payload of version %i is judged by its value %j", (version, parts, expected) => {
  const elements = elementsInPayload(withFooter(bytesOf(...parts), version)) ?? [];
  expect([...elements].map(Object.values).join()).toMatch(expected);
});
