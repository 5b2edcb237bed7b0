/** Converts Redis replies to Lua values and back. */

import { LuaTable } from "../../lua/table.ts";
import { toText, type Value } from "../../lua/values.ts";
import {
  Decimal,
  Encoded,
  itemsOf,
  MAX_REPLY_BYTES,
  NO_LIST,
  Push,
  type Reply,
  ReplyByKey,
  ReplyError,
  ReplyMap,
  ReplyPairs,
  ReplySet,
  Report,
  Several,
  Status,
  TOO_LARGE_A_REPLY,
} from "../../reply.ts";
import type { RespVersion } from "../../resp/encode.ts";

const latin1 = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("latin1");

export const bytesOf = (text: string): Buffer => Buffer.from(text, "latin1");

/** What `redis.call` returns. An error becomes a table with the field `err`. */
export function toLua(reply: Reply, version: RespVersion): Value {
  if (reply === null || reply === NO_LIST) return version === 3 ? undefined : false;
  if (typeof reply === "number") return reply;
  if (typeof reply === "bigint") return Number(reply);
  if (typeof reply === "string") return latin1(Buffer.from(reply));
  if (reply instanceof Uint8Array) return latin1(reply);
  if (reply instanceof Encoded) return latin1(reply.bytes);
  if (reply instanceof Status) return LuaTable.from({ ok: reply.text });
  if (reply instanceof ReplyError) return LuaTable.from({ err: latin1(Buffer.from(reply.message)) });
  if (reply instanceof Report) return latin1(Buffer.from(reply.text));
  if (reply instanceof Decimal) return version === 3 ? LuaTable.from({ double: Number(reply.text) }) : reply.text;
  if (reply instanceof ReplyMap) return mapToLua(reply.pairs, version);
  if (reply instanceof ReplyByKey) return version === 3 ? mapToLua(reply.pairs, 3) : listToLua(reply.pairs, 2);
  if (reply instanceof ReplyPairs) return listToLua(version === 3 ? reply.pairs : reply.pairs.flat(), version);
  if (reply instanceof Push || reply instanceof Several) return listToLua(itemsOf(reply), version);
  if (reply instanceof ReplySet) return version === 3 ? setToLua(reply.items) : listToLua(reply.items, version);
  return listToLua(reply, version);
}

const listToLua = (items: readonly Reply[], version: RespVersion): LuaTable => {
  const table = new LuaTable();
  for (const [i, item] of items.entries()) table.set(i + 1, toLua(item, version));
  return table;
};

function mapToLua(pairs: ReplyMap["pairs"], version: RespVersion): Value {
  if (version === 2) return listToLua(pairs.flat(), 2);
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
/** What counts as one item of a large reply. */
const ITEM_BYTES = 16;
const MAX_ITEMS = MAX_REPLY_BYTES / ITEM_BYTES;
/** Once a table was cut off, only so many items may follow: a table that contains itself twice has 2^100 of them. */
const MAX_ITEMS_BEHIND = 1000;

/**
 * Converts a script's result into the reply for the client. Numbers lose their fraction, and lists end at the first
 * nil.
 */
export function toReply(value: Value): Reply {
  const room = { items: MAX_ITEMS };
  const reply = converted(value, 0, room);
  return room.items < 0 ? TOO_LARGE_A_REPLY : reply;
}

interface Room {
  items: number;
}

function converted(value: Value, depth: number, room: Room): Reply {
  room.items -= typeof value === "string" ? 1 + value.length / ITEM_BYTES : 1;
  if (room.items < 0) return null;
  if (typeof value === "string") return bytesOf(value);
  if (typeof value === "number")
    return Number.isFinite(value) ? BigInt.asIntN(64, BigInt(Math.trunc(value))) : -(2n ** 63n);
  if (value === true) return 1;
  if (!(value instanceof LuaTable) || value.type !== "table") return null;
  if (depth > MAX_DEPTH) {
    room.items = Math.min(room.items, MAX_ITEMS_BEHIND);
    return new ReplyError("ERR reached lua stack limit");
  }
  return (
    specialReply(value, depth, room) ??
    value.items.slice(0, firstNil(value.items)).map((item) => converted(item, depth + 1, room))
  );
}

const firstNil = (items: readonly Value[]): number | undefined => {
  const at = items.indexOf(undefined);
  return at < 0 ? undefined : at;
};

/** Converts tables with a field that names a type of reply, such as `ok` or `err`. */
function specialReply(table: LuaTable, depth: number, room: Room): Reply | undefined {
  const [error, status, double, map, set] = ["err", "ok", "double", "map", "set"].map((name) => table.get(name));
  if (error !== undefined) return new ReplyError(bytesOf(toText(error) ?? "").toString());
  if (status !== undefined) return new Status((toText(status) ?? "").replace(/[\r\n]/g, " "));
  if (typeof double === "number") return new Decimal(toText(double) ?? "");
  const inner = (item: Value): Reply => converted(item, depth + 1, room);
  if (map instanceof LuaTable) return new ReplyMap(entriesOf(map).map(([key, item]) => [inner(key), inner(item)]));
  return set instanceof LuaTable ? new ReplySet(entriesOf(set).map(([key]) => inner(key))) : undefined;
}

function entriesOf(table: LuaTable): (readonly [Value, Value])[] {
  const entries: (readonly [Value, Value])[] = [];
  for (let entry = table.next(undefined); entry; entry = table.next(entry[0])) entries.push(entry);
  return entries;
}
