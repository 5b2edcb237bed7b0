/** Lua's basic functions, which are global. */
import type { Arguments, Library } from "../arguments.ts";
import type { Machine } from "../machine.ts";
import { ScriptLimitError } from "../machine.ts";
import { call } from "../operators.ts";
import { LuaTable } from "../table.ts";
import { isTrue, LuaError, type LuaFunction, numberIn, toText, typeOf, type Value } from "../values.ts";

/** Serial numbers that `tostring` prints in place of the memory addresses of tables and functions. */
const fakeAddresses = new WeakMap<object, number>();
let lastAddress = 0;

export function textOf(machine: Machine, value: Value): string {
  const text = toText(value);
  if (text !== undefined) return text;
  if (value === undefined) return "nil";
  if (typeof value === "boolean") return String(value);
  const run = value instanceof LuaTable ? value.metatable?.get("__tostring") : undefined;
  if (run !== undefined) return toText(call(machine, run, [value])[0]) ?? "";
  const object = value as object;
  if (!fakeAddresses.has(object)) fakeAddresses.set(object, ++lastAddress);
  return `${typeOf(value)}: 0x${(fakeAddresses.get(object) as number).toString(16).padStart(14, "0")}`;
}

/** The value that `pcall` returns for a thrown error. Rethrows errors that it must not catch. */
function errorValueOf(machine: Machine, error: unknown): Value {
  if (error instanceof LuaError) return error.value;
  // JavaScript's stack may overflow before Lua's limit is reached.
  if (error instanceof RangeError) return `${machine.location}: stack overflow`;
  throw error;
}

function protectedCall(machine: Machine, run: LuaFunction, handler?: LuaFunction): readonly Value[] {
  const depth = machine.mark();
  machine.isCalledByPcall = true;
  try {
    return [true, ...run([])];
  } catch (error) {
    if (error instanceof ScriptLimitError) throw error;
    const value = errorValueOf(machine, error);
    machine.reset(depth);
    return [false, ...(handler ? handler([value]) : [value])];
  } finally {
    machine.isCalledByPcall = false;
  }
}

function raise(args: Arguments): never {
  const [value, level] = [args.at(1), args.integer(2, 1)];
  const { location, prefix } = args.machine;
  throw new LuaError(typeof value === "string" && level > 0 ? `${prefix}${value}` : value, location);
}

function toNumberIn(args: Arguments): readonly Value[] {
  const [value, radix] = [args.any(1), args.integer(2, 10)];
  if (radix === 10)
    return [typeof value === "number" ? value : typeof value === "string" ? numberIn(value) : undefined];
  if (radix < 2 || radix > 36) throw args.error(2, "base out of range");
  const text = args.text(1).trim();
  const digits = text.replace(radix === 16 ? /^[+-]?(0x)?/i : /^[+-]/, "");
  if (digits === "" || ![...digits].every((digit) => Number.parseInt(digit, radix) >= 0)) return [undefined];
  const number = Number.parseInt(text, radix);
  // Lua uses C's `strtoul`, in which negative numbers wrap around.
  return [number < 0 ? 2 ** 64 + number : Math.abs(number)];
}

function setMetatable(args: Arguments): readonly Value[] {
  const table = args.table(1);
  const metatable = args.at(2);
  if (metatable !== undefined && !(metatable instanceof LuaTable)) throw args.error(2, "nil or table expected");
  if (table.isReadonly) throw new LuaError("Attempt to modify a readonly table", args.machine.location);
  if (table.metatable?.get("__metatable") !== undefined)
    throw args.machine.error("cannot change a protected metatable");
  table.metatable = metatable;
  return [table];
}

const nextEntry = (table: LuaTable, key: Value): readonly Value[] => table.next(key) ?? [undefined];

const nextItem: LuaFunction = ([table, at]) => {
  const position = (at as number) + 1;
  const value = (table as LuaTable).get(position);
  return value === undefined ? [undefined] : [position, value];
};

const next = (args: Arguments): readonly Value[] => nextEntry(args.table(1), args.at(2));

const MAX_UNPACKED = 8000;

function unpack(args: Arguments): readonly Value[] {
  const table = args.table(1);
  const [from, to] = [args.integer(2, 1), args.integer(3, table.length)];
  if (to - from >= MAX_UNPACKED) throw args.machine.error("too many results to unpack");
  const values: Value[] = [];
  for (let i = 0; i <= to - from; i++) values.push(table.get(from + i));
  return values;
}

export const BASE_LIBRARY: Library = {
  assert: (args) => {
    if (isTrue(args.any(1))) return args.values;
    throw args.machine.error(args.at(2) === undefined ? "assertion failed!" : args.text(2));
  },
  error: raise,
  pcall: (args) => {
    const [callee, ...values] = args.values;
    const results = protectedCall(args.machine, () => call(args.machine, callee, values));
    const [isDone, error] = results;
    // Like in Redis: if a Redis command failed, return the error's text in place of its table.
    const text = isDone || !(error instanceof LuaTable) ? undefined : error.get("err");
    return typeof text === "string" ? [false, text] : results;
  },
  xpcall: (args) => {
    const handler = args.function(2);
    return protectedCall(args.machine, () => call(args.machine, args.at(1), []), handler);
  },
  type: (args) => [typeOf(args.any(1))],
  tostring: (args) => [textOf(args.machine, args.any(1))],
  tonumber: toNumberIn,
  next,
  pairs: (args) => [([table, key]) => nextEntry(table as LuaTable, key), args.table(1), undefined],
  ipairs: (args) => [nextItem, args.table(1), 0],
  select: (args) => {
    const [from, ...values] = args.values;
    if (from === "#") return [values.length];
    const position = args.integer(1);
    if (position === 0 || position < -values.length) throw args.error(1, "index out of range");
    return values.slice(position > 0 ? position - 1 : position);
  },
  unpack,
  rawget: (args) => [args.table(1).get(args.at(2))],
  rawset: (args) => {
    args.table(1).set(args.at(2), args.at(3));
    return [args.at(1)];
  },
  rawequal: (args) => [args.at(1) === args.at(2)],
  getmetatable: (args) => {
    const value = args.any(1);
    const metatable = value instanceof LuaTable ? value.metatable : undefined;
    return [metatable?.get("__metatable") ?? metatable];
  },
  setmetatable: setMetatable,
  collectgarbage: () => [0],
};
