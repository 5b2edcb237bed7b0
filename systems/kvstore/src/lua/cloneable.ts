/**
 * Lua values in a form that can be sent to another thread. Functions and userdata are sent as null, and arrive as empty
 * functions: a nil in their place would end the list that they are in.
 */
import { LuaTable } from "./table.ts";
import type { Value } from "./values.ts";

export type Cloneable = undefined | null | boolean | number | string | CloneableTable;

interface CloneableTable {
  readonly items: Cloneable[];
  /** The keys that are not among the items, with their values. */
  readonly entries: [key: Cloneable, value: Cloneable][];
}

/** A table may contain itself, so `known` has the tables that were met before. */
export function toCloneable(value: Value, known = new Map<LuaTable, CloneableTable>()): Cloneable {
  if (typeof value === "function") return null;
  if (!(value instanceof LuaTable)) return value;
  if (value.type !== "table") return null;
  const before = known.get(value);
  if (before) return before;
  const plain: CloneableTable = { items: [], entries: [] };
  known.set(value, plain);
  for (const item of value.items) plain.items.push(toCloneable(item, known));
  for (let entry = value.next(value.length || undefined); entry; entry = value.next(entry[0]))
    plain.entries.push([toCloneable(entry[0], known), toCloneable(entry[1], known)]);
  return plain;
}

export function fromCloneable(plain: Cloneable, known = new Map<CloneableTable, LuaTable>()): Value {
  if (plain === null) return () => [];
  if (typeof plain !== "object") return plain;
  const before = known.get(plain);
  if (before) return before;
  const table = new LuaTable();
  known.set(plain, table);
  for (const [i, item] of plain.items.entries()) table.set(i + 1, fromCloneable(item, known));
  for (const [key, value] of plain.entries) table.set(fromCloneable(key, known), fromCloneable(value, known));
  return table;
}
