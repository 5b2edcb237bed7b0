/**
 * Reduces a key to a digest that is the same on Redis and kvstore. It uses the reads that applications use, and so
 * also checks the parser of dumps, which made the copy. Each reader yields commands and gets their replies, so that the
 * readers of many keys can share a pipeline.
 */

import { hash } from "node:crypto";
import { formatReply } from "../client/client.ts";
import type { Words } from "../rdb/commands.ts";
import { itemsOf, type Reply, ReplyDouble, replyBytes } from "../reply.ts";
import { MAX_FIELD_TIME_MS } from "../store/collections/fields/edits.ts";
import { MAX_TIME_MS } from "../store/encoding/value.ts";
import { DENSE_BYTES, HEADER_BYTES } from "../store/hyperloglog/dense.ts";
import { denseCopyOf } from "../store/hyperloglog/sketch.ts";
import { toSparse, withRegister } from "../store/hyperloglog/sparse.ts";
import { Checksum, framed, MAX_UNHASHED_LENGTH, UnorderedChecksum } from "./checksum.ts";
import { pairsIn } from "./queries.ts";

export interface KeyDigest {
  /** `none` for a missing key. */
  readonly type: string;
  readonly expiresAt: number;
  /** Whether that comes from PTTL. */
  readonly isApproximate?: boolean;
  readonly value: string;
  /** The earliest expiry of the key or its fields. Infinite if there is none. */
  readonly firstExpiry: number;
}

type ComparedDigest = Omit<KeyDigest, "firstExpiry">;

export interface ReadOptions {
  /** Its items may be large too, so the first page has only one. */
  readonly isLarge: boolean;
  readonly hasFieldExpiry: boolean;
  /** Keys and fields that expire by then count as missing. */
  readonly expiredBy?: number;
}

export type Reading<T> = Generator<readonly Words[], T, readonly Reply[]>;
/** May return the earliest expiry of a field. */
type ValueReader = (key: Buffer, sum: Checksum, options: ReadOptions) => Reading<number> | Reading<void>;

export const PAGE_BYTES = 1024 * 1024;
const MAX_PAGE_ITEMS = 1000;
const PAGE_GROWTH = 8;
const NEVER = Number.POSITIVE_INFINITY;

/** How far an expiry that was computed from PTTL may be off. */
export const TTL_TOLERANCE_MS = 1000;

export function* readDigest(key: Buffer, options: ReadOptions): Reading<KeyDigest> {
  const [reply = null, expiry] = yield [
    ["TYPE", key],
    ["PEXPIRETIME", key],
  ];
  const [type, sum] = [formatReply(reply), new Checksum()];
  const read = READERS.get(type);
  const fieldExpiry = (read && (yield* read(key, sum, options))) || NEVER;
  return digestOf(type, sum, Number(expiry), fieldExpiry, options);
}

export const MISSING: KeyDigest = { type: "none", expiresAt: -2, value: new Checksum().text, firstExpiry: NEVER };

/** `expiry` is -1 if the key has none. */
export function digestOf(
  type: string,
  sum: Checksum,
  expiry: number,
  fieldExpiry: number,
  options: ReadOptions,
): KeyDigest {
  const hasNoFields = type === "hash" && sum.text === MISSING.value;
  if (options.expiredBy !== undefined && (dueAt(expiry) <= options.expiredBy || hasNoFields)) return MISSING;
  const firstExpiry = Math.min(dueAt(expiry), fieldExpiry);
  return { type, expiresAt: timeIn(expiry), value: sum.text, firstExpiry };
}

const timeIn = (reply: Reply = -1): number => Math.min(Number(reply), MAX_TIME_MS);
const dueAt = (reply: Reply = -1): number => (Number(reply) < 0 ? NEVER : Number(reply));

/** As IMPORT DIGEST sends it. */
export const textOfDigest = ({ type, expiresAt, value }: KeyDigest): string => `${type} ${expiresAt} ${value}`;

export function digestInText(text: string): ComparedDigest {
  const first = text.indexOf(" ");
  const second = text.indexOf(" ", first + 1);
  return {
    type: text.slice(0, first),
    expiresAt: Number(text.slice(first + 1, second)),
    value: text.slice(second + 1),
  };
}

function* call(...words: Words): Reading<Reply> {
  return (yield [words])[0] ?? null;
}

const firstCount = ({ isLarge }: ReadOptions): number => (isLarge ? 1 : MAX_PAGE_ITEMS);

const nextCount = (count: number, page: Reply): number =>
  Math.min(MAX_PAGE_ITEMS, Math.ceil(count * Math.min(PAGE_GROWTH, PAGE_BYTES / replyBytes(page))));

interface Page {
  readonly start: number;
  readonly count: number;
  /** The item before it. */
  readonly last: Reply | undefined;
}

function* addInOrder(
  sum: Checksum,
  options: ReadOptions,
  read: (page: Page) => Reading<readonly Reply[]>,
): Reading<void> {
  for (let page: Page = { start: 0, count: firstCount(options), last: undefined }; ;) {
    const items = yield* read(page);
    for (const item of items) sum.update(framed(item));
    if (items.length < page.count) return;
    page = { start: page.start + items.length, count: nextCount(page.count, items), last: items.at(-1) };
  }
}

const indexesOf = ({ start, count }: Page): Words => [`${start}`, `${start + count - 1}`];
const idsOf = ({ last }: Page): Words => [last ? `(${itemsOf(last)[0] as Buffer}` : "-", "+"];

const unordered = (command: "SSCAN" | "HSCAN"): ValueReader =>
  function* (key, sum, options) {
    const total = new UnorderedChecksum();
    let [cursor, count, firstExpiry] = ["0", firstCount(options), NEVER];
    do {
      const [next = null, page = null] = itemsOf(yield* call(command, key, cursor, "COUNT", `${count}`));
      for (const item of command === "SSCAN" ? itemsOf(page) : yield* withExpiries(key, page, options)) {
        total.update(framed(item));
        firstExpiry = Math.min(firstExpiry, dueAt(itemsOf(item)[2]));
      }
      [cursor, count] = [formatReply(next), nextCount(count, page)];
    } while (cursor !== "0");
    sum.update(total.text);
    return firstExpiry;
  };

function* withExpiries(
  key: Buffer,
  page: Reply,
  { hasFieldExpiry, expiredBy = -1 }: ReadOptions,
): Reading<readonly Reply[]> {
  const pairs = pairsIn(page);
  if (!hasFieldExpiry || pairs.length === 0) return pairs;
  const fields = pairs.map(([field]) => field as Buffer);
  const times = itemsOf(yield* call("HPEXPIRETIME", key, "FIELDS", `${fields.length}`, ...fields));
  return pairs
    .map(([field, value], i): Reply => [field, value, Math.min(timeIn(times[i]), MAX_FIELD_TIME_MS)])
    .filter((_, i) => dueAt(times[i]) > expiredBy);
}

const string: ValueReader = function* (key, sum) {
  for (let start = 0; ; start += PAGE_BYTES) {
    const bytes = (yield [["GETRANGE", key, `${start}`, `${start + PAGE_BYTES - 1}`]])[0] as Buffer;
    addPage(sum, bytes, start);
    if (bytes.length < PAGE_BYTES) return;
  }
};

/** Adds the `PAGE_BYTES` of a string that begin at `start`. */
export function addPage(sum: Checksum, bytes: Buffer, start: number): void {
  const registers = start === 0 && registersOf(bytes);
  const page = registers || bytes;
  if (registers) sum.update("registers ");
  sum.update(page.length > MAX_UNHASHED_LENGTH ? hash("sha256", page) : framed(page));
}

/** Equal HyperLogLogs may differ in their encoding and their cached count. Undefined for other strings. */
function registersOf(bytes: Buffer): Buffer | undefined {
  const start = bytes[0] === "H".charCodeAt(0) && bytes.toString("latin1", 0, 5);
  if (start !== "HYLL\x01" && (start !== "HYLL\0" || bytes.length !== DENSE_BYTES)) return undefined;
  try {
    // Raising no register returns a sparse form that is canonical already, which spares a pass over all registers.
    const canonical = start === "HYLL\x01" ? withRegister(bytes, { index: 0, value: 0 }) : undefined;
    return (canonical ?? toSparse(denseCopyOf(bytes)) ?? denseCopyOf(bytes)).subarray(HEADER_BYTES);
  } catch {
    return undefined;
  }
}

const list: ValueReader = (key, sum, options) =>
  addInOrder(sum, options, function* (page) {
    return itemsOf(yield* call("LRANGE", key, ...indexesOf(page)));
  });

/** Redis 7.0 prints scores with more digits than later versions. */
export const scoreIn = (reply: Reply): number =>
  Number((reply instanceof ReplyDouble ? reply.text : formatReply(reply)).replace("inf", "Infinity"));

const zset: ValueReader = (key, sum, options) =>
  addInOrder(sum, options, function* (page) {
    const pairs = pairsIn(yield* call("ZRANGE", key, ...indexesOf(page), "WITHSCORES"));
    return pairs.map(([member, score]) => [member, scoreIn(score)]);
  });

/** Of some fields of a map. Most names are ruled out by their length, before they are decoded. */
function valuesIn(map: Reply | undefined, ...names: readonly string[]): Reply[] {
  const pairs = pairsIn(map);
  const isNamed = (field: Reply, name: string) =>
    (!Buffer.isBuffer(field) || field.length === name.length) && formatReply(field) === name;
  return names.map((name) => pairs.find(([field]) => isNamed(field, name))?.[1] ?? null);
}

/** Leaves out what Redis' own replicas don't keep exactly. */
const stream: ValueReader = function* (key, sum, options) {
  const [info, groups = null] = yield [
    ["XINFO", "STREAM", key],
    ["XINFO", "GROUPS", key],
  ];
  yield* addInOrder(sum, options, function* (page) {
    return itemsOf(yield* call("XRANGE", key, ...idsOf(page), "COUNT", `${page.count}`));
  });
  sum.update(framed(valuesIn(info, "length", "last-generated-id", "entries-added")));
  const named = itemsOf(groups).map((group) => valuesIn(group, "name", "last-delivered-id") as [Buffer, Reply]);
  for (const [name, lastId] of named.sort((a, b) => Buffer.compare(a[0], b[0]))) {
    sum.update(framed(name) + framed(lastId));
    yield* addInOrder(sum, options, function* (page) {
      const pending = yield* call("XPENDING", key, name, ...idsOf(page), `${page.count}`);
      return itemsOf(pending).map((entry) => itemsOf(entry).slice(0, 2));
    });
  }
};

const READERS = new Map(
  Object.entries({ string, list, zset, stream, set: unordered("SSCAN"), hash: unordered("HSCAN") }),
);

export function differenceOf(source: KeyDigest, store: ComparedDigest): string | undefined {
  if (source.type === store.type) {
    if (source.value !== store.value) return `is a ${source.type} with other content`;
    if (Math.abs(source.expiresAt - store.expiresAt) <= (source.isApproximate ? TTL_TOLERANCE_MS : 0)) return undefined;
    return `has PEXPIRETIME ${source.expiresAt} on the source, and ${store.expiresAt} in the store`;
  }
  if (store.type === "none") return "is missing in the store";
  if (source.type === "none") return "is only in the store";
  return `is a ${source.type} on the source, and a ${store.type} in the store`;
}
