/** Converts Redis replies to Lua values and back. */

import { fromLatin1, latin1 } from "../../buffers.ts";
import { LuaTable } from "../../lua/table.ts";
import { numberIn, type Value } from "../../lua/values.ts";
import {
  EncodedReply,
  itemsOf,
  MAX_REPLY_BYTES,
  MultipleReplies,
  NULL_ARRAY,
  PushMessage,
  type Reply,
  ReplyBoolean,
  ReplyByKey,
  ReplyDouble,
  ReplyError,
  ReplyMap,
  ReplyPairs,
  ReplySet,
  SimpleString,
  TOO_LARGE_A_REPLY,
  VerbatimString,
} from "../../reply.ts";
import type { RespVersion } from "../../resp/encode.ts";
import { formatScore } from "../../store/collections/scores.ts";

/** What `redis.call` returns. An error becomes a table with the field `err`. */
export function toLua(reply: Reply, version: RespVersion): Value {
  if (reply === null || reply === NULL_ARRAY) return version === 3 ? undefined : false;
  if (typeof reply === "number") return reply;
  if (typeof reply === "bigint") return Number(reply);
  if (typeof reply === "string") return utf8Of(reply);
  if (reply instanceof Uint8Array) return latin1(reply);
  if (Array.isArray(reply)) return listToLua(reply, version);
  if (reply instanceof EncodedReply) return latin1(reply.bytes);
  if (reply instanceof SimpleString) return LuaTable.from({ ok: reply.text });
  if (reply instanceof ReplyError) return LuaTable.from({ err: utf8Of(reply.message) });
  if (reply instanceof VerbatimString) return utf8Of(reply.text);
  if (reply instanceof ReplyDouble) return version === 3 ? LuaTable.from({ double: numberIn(reply.text) }) : reply.text;
  if (reply instanceof ReplyMap) return mapToLua(reply.pairs, version);
  if (reply instanceof ReplyByKey) return version === 3 ? mapToLua(reply.pairs, 3) : listToLua(reply.pairs, 2);
  if (reply instanceof ReplyPairs) return version === 3 ? listToLua(reply.pairs, 3) : flatPairsToLua(reply.pairs);
  if (reply instanceof PushMessage || reply instanceof MultipleReplies) return listToLua(itemsOf(reply), version);
  const { items } = reply as ReplySet;
  return version === 3 ? setToLua(items) : listToLua(items, version);
}

const NOT_ASCII = /[^\0-\x7f]/;

/** The text's bytes in UTF-8, as a Lua string. */
const utf8Of = (text: string): string => (NOT_ASCII.test(text) ? latin1(Buffer.from(text)) : text);

function listToLua(items: readonly Reply[], version: RespVersion): LuaTable {
  // In RESP3, an item may be nil, which ends the table's length.
  if (version === 2) return new LuaTable(items.map((item) => toLua(item, 2)));
  const table = new LuaTable();
  for (const [i, item] of items.entries()) table.set(i + 1, toLua(item, 3));
  return table;
}

function flatPairsToLua(pairs: ReplyMap["pairs"]): LuaTable {
  const items: Value[] = [];
  // `flat` takes many times as long.
  for (const pair of pairs) items.push(toLua(pair[0], 2), toLua(pair[1], 2));
  return new LuaTable(items);
}

function mapToLua(pairs: ReplyMap["pairs"], version: RespVersion): Value {
  if (version === 2) return flatPairsToLua(pairs);
  const map = new LuaTable();
  for (const [key, value] of pairs) map.set(toLua(key, 3), toLua(value, 3));
  return LuaTable.from({ map });
}

function setToLua(items: readonly Reply[]): Value {
  const set = new LuaTable();
  for (const item of items) set.set(toLua(item, 3), true);
  return LuaTable.from({ set });
}

/** Deeper tables are cut off, since a table may contain itself. */
const MAX_DEPTH = 100;
/** For the limit on a reply's size, each item counts as this many bytes, plus the length of its string. */
const ITEM_BYTES = 16;
const MAX_ITEMS = MAX_REPLY_BYTES / ITEM_BYTES;
/** The budget left after a table was cut off. Without it, a table that contains itself twice would have 2^100 items. */
const MAX_ITEMS_AFTER_CUTOFF = 1000;

/** Converts a script's result into its reply. Numbers lose their fraction, and lists end at the first nil. */
export function toReply(value: Value, version: RespVersion): Reply {
  const conversion = { version, itemsLeft: MAX_ITEMS };
  const reply = convertValue(value, 0, conversion);
  return conversion.itemsLeft < 0 ? TOO_LARGE_A_REPLY : reply;
}

interface Conversion {
  /** What the script has chosen with `redis.setresp`. */
  readonly version: RespVersion;
  itemsLeft: number;
}

function convertValue(value: Value, depth: number, conversion: Conversion): Reply {
  conversion.itemsLeft -= typeof value === "string" ? 1 + value.length / ITEM_BYTES : 1;
  if (conversion.itemsLeft < 0) return null;
  if (typeof value === "string") return fromLatin1(value);
  // Redis casts the number in C. On x86, all that don't fit become the lowest integer.
  if (typeof value === "number") return Math.abs(value) < 2 ** 63 ? BigInt(Math.trunc(value)) : -(2n ** 63n);
  if (typeof value === "boolean" && conversion.version === 3) return new ReplyBoolean(value ? 1 : 0);
  if (value === true) return 1;
  if (!(value instanceof LuaTable) || value.type !== "table") return null;
  if (depth > MAX_DEPTH) {
    conversion.itemsLeft = Math.min(conversion.itemsLeft, MAX_ITEMS_AFTER_CUTOFF);
    return new ReplyError("ERR reached lua stack limit");
  }
  return (
    specialReply(value, depth, conversion) ??
    value.items.slice(0, firstNil(value.items)).map((item) => convertValue(item, depth + 1, conversion))
  );
}

const firstNil = (items: readonly Value[]): number | undefined => {
  const at = items.indexOf(undefined);
  return at < 0 ? undefined : at;
};

/** Converts tables with a field that names a type of reply, such as `ok` or `err`. */
function specialReply(table: LuaTable, depth: number, conversion: Conversion): Reply | undefined {
  if (table.isList) return undefined;
  const [error, status, double, map, set] = ["err", "ok", "double", "map", "set"].map((name) => table.get(name));
  if (typeof error === "string") return new ReplyError(fromLatin1(error).toString());
  if (typeof status === "string") return new SimpleString(status.replace(/[\r\n]/g, " "));
  if (typeof double === "number") return new ReplyDouble(Number.isNaN(double) ? "nan" : formatScore(double));
  const inner = (item: Value): Reply => convertValue(item, depth + 1, conversion);
  if (map instanceof LuaTable) return new ReplyMap(entriesOf(map).map(([key, item]) => [inner(key), inner(item)]));
  return set instanceof LuaTable ? new ReplySet(entriesOf(set).map(([key]) => inner(key))) : undefined;
}

function entriesOf(table: LuaTable): (readonly [Value, Value])[] {
  const entries: (readonly [Value, Value])[] = [];
  for (let entry = table.next(undefined); entry; entry = table.next(entry[0])) entries.push(entry);
  return entries;
}
