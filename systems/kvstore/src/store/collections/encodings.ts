/** The encoding name that Redis 7.4 would report for a value, and an estimate of its memory. */

import { parseInteger } from "../encoding/numbers.ts";
import { valueIn } from "../encoding/value.ts";
import type { ReadableKeyspace } from "../keyspace.ts";
import { exemptFromMemoryLimit } from "../meter.ts";
import { decode, isPacked, isSplitString, typeOf } from "./head.ts";
import { areIntegers } from "./integers.ts";
import { readList } from "./list.ts";
import { MEMBERS } from "./members.ts";
import { PartsReader } from "./parts.ts";
import { countItems } from "./runs.ts";
import { lengthIn } from "./strings.ts";

/** The longest string that Redis stores in one allocation with its header. */
const MAX_EMBEDDED_BYTES = 44;

/** Redis' default `set-max-listpack-entries`. */
const MAX_PACKED_SET = 128;

/** The names for a small collection (packed into its key's row), and for a large one (in rows of its own). */
const NAMES = {
  hash: ["listpack", "hashtable"],
  set: ["listpack", "hashtable"],
  zset: ["listpack", "skiplist"],
  list: ["listpack", "quicklist"],
  stream: ["stream", "stream"],
} as const;

export function encodingOf(stored: Buffer): string {
  const kind = typeOf(stored);
  if (kind === "string") {
    if (isSplitString(stored)) return "raw";
    const value = valueIn(stored);
    return parseInteger(value) !== undefined ? "int" : value.length <= MAX_EMBEDDED_BYTES ? "embstr" : "raw";
  }
  const head = decode(stored);
  if (isPacked(head) && head.fieldTimes) return "listpackex";
  if (kind !== "set" || !isPacked(head)) return NAMES[kind][isPacked(head) ? 0 : 1];
  return areIntegers(head.run) ? "intset" : NAMES.set[countItems(head.run) / 2 > MAX_PACKED_SET ? 1 : 0];
}

/** How many members are measured to estimate the size of all, unless the client gives a number. */
const SAMPLES = 5;
/** A sorted set also stores its members in order, which takes as much space again. */
const COPIES_PER_MEMBER = { hash: 1, set: 1, zset: 2, list: 1, stream: 1 } as const;

/** Bytes of the key's row plus the rows of its members, estimated from a sample. */
export function usageOf(space: ReadableKeyspace, key: Buffer, stored: Buffer, samples = SAMPLES): number {
  const row = key.length + stored.length;
  const kind = typeOf(stored);
  if (kind === "string") return row + (isSplitString(stored) ? lengthIn(stored) : 0);
  const head = decode(stored);
  if (isPacked(head)) return row;
  let [seen, bytes] = [0, 0];
  for (const size of exemptFromMemoryLimit(kind === "list" ? itemSizes(space, key) : memberSizes(space, head.id))) {
    bytes += size;
    if (++seen === samples) break;
  }
  return Math.ceil(row + (bytes / Math.max(1, seen)) * head.size * COPIES_PER_MEMBER[kind]);
}

function* itemSizes(space: ReadableKeyspace, key: Buffer): Generator<number> {
  for (const item of readList(space, key).from(0)) yield item.length;
}

function* memberSizes(space: ReadableKeyspace, id: number): Generator<number> {
  for (const part of new PartsReader(space.parts, id).range(MEMBERS)) yield part.key.length + part.value.length;
}
