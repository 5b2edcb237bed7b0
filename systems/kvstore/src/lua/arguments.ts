/** Checks and converts the arguments of Lua library functions, with Lua's own error messages. */
import type { Machine } from "./machine.ts";
import { LuaTable } from "./table.ts";
import { type LuaFunction, toNumber, toText, typeOf, type Value } from "./values.ts";

/** The arguments of one call. Positions count from 1. */
export class Arguments {
  readonly machine: Machine;
  readonly values: readonly Value[];
  readonly #name: string;

  constructor(machine: Machine, name: string, values: readonly Value[]) {
    this.machine = machine;
    this.#name = name;
    this.values = values;
  }

  at(position: number): Value {
    return this.values[position - 1];
  }

  text(position: number): string {
    const text = toText(this.at(position)) ?? this.#wrong(position, "string");
    this.machine.trackAllocation(text.length);
    return text;
  }

  number(position: number, otherwise?: number): number {
    const value = this.at(position);
    if (value === undefined && otherwise !== undefined) return otherwise;
    return toNumber(value) ?? this.#wrong(position, "number");
  }

  integer(position: number, otherwise?: number): number {
    return Math.trunc(this.number(position, otherwise)) || 0;
  }

  table(position: number): LuaTable {
    const value = this.at(position);
    return value instanceof LuaTable ? value : this.#wrong(position, "table");
  }

  function(position: number): LuaFunction {
    const value = this.at(position);
    return typeof value === "function" ? value : this.#wrong(position, "function");
  }

  /** An argument of any type, which must be present. */
  any(position: number): Value {
    if (this.values.length < position) throw this.error(position, "value expected");
    return this.at(position);
  }

  error(position: number, reason: string): Error {
    const name = this.machine.isCalledByPcall ? "?" : this.#name;
    return this.machine.error(`bad argument #${position} to '${name}' (${reason})`);
  }

  #wrong(position: number, wanted: string): never {
    const value = this.at(position);
    const got = value === undefined && this.values.length < position ? "no value" : typeOf(value);
    throw this.error(position, `${wanted} expected, got ${got}`);
  }
}

export type Library = Readonly<Record<string, (args: Arguments) => readonly Value[]>>;

/** Makes a table of library functions that Lua code can call. */
export function tableOf(machine: Machine, library: Library, fields: Readonly<Record<string, Value>> = {}): LuaTable {
  const table = LuaTable.from(fields);
  for (const [name, run] of Object.entries(library))
    table.set(name, (values) => run(new Arguments(machine, name, values)));
  return table;
}
