/**
 * The globals of a script, as in Redis. They can't be changed and none can be added, so that scripts cannot leave
 * anything for each other.
 */
import { Arguments, type Library, tableOf } from "./arguments.ts";
import { MAX_NODES, nodeCountUpTo } from "./ast.ts";
import { compile } from "./compile.ts";
import { BASE_LIBRARY } from "./libraries/base.ts";
import { JSON_LIBRARY, JSON_NULL } from "./libraries/json.ts";
import { MSGPACK_LIBRARY } from "./libraries/msgpack.ts";
import { BIT_LIBRARY, MATH_CONSTANTS, MATH_LIBRARY } from "./libraries/numbers.ts";
import { STRING_LIBRARY } from "./libraries/strings.ts";
import { STRUCT_LIBRARY } from "./libraries/structs.ts";
import { TABLE_LIBRARY } from "./libraries/tables.ts";
import type { Machine } from "./machine.ts";
import { LuaTable } from "./table.ts";
import { LuaError, type Value } from "./values.ts";

const OS_LIBRARY: Library = { clock: () => [performance.now() / 1000] };

/** The libraries of Lua and Redis, and the values in `more`. */
export function globalsFor(machine: Machine, more: Readonly<Record<string, Value>> = {}): LuaTable {
  const strings = tableOf(machine, STRING_LIBRARY);
  const globals = tableOf(machine, BASE_LIBRARY, {
    string: strings,
    table: tableOf(machine, TABLE_LIBRARY),
    math: tableOf(machine, MATH_LIBRARY, MATH_CONSTANTS),
    os: tableOf(machine, OS_LIBRARY),
    bit: tableOf(machine, BIT_LIBRARY),
    struct: tableOf(machine, STRUCT_LIBRARY),
    cjson: tableOf(machine, JSON_LIBRARY, { null: JSON_NULL }),
    cmsgpack: tableOf(machine, MSGPACK_LIBRARY),
    _VERSION: "Lua 5.1",
    ...more,
  });
  machine.strings = strings;
  globals.set("_G", globals);
  globals.set("loadstring", (values) => load(new Arguments(machine, "loadstring", values), globals));
  for (const library of [...globalsIn(globals)]) library.isReadonly = true;
  globals.isReadonly = true;
  globals.metatable = LuaTable.from({
    __index: ([, name]) => {
      throw machine.error(`Script attempted to access nonexistent global variable '${String(name)}'`);
    },
  });
  globals.metatable.isReadonly = true;
  return globals;
}

function* globalsIn(globals: LuaTable): Generator<LuaTable> {
  for (let entry = globals.next(undefined); entry; entry = globals.next(entry[0]))
    if (entry[1] instanceof LuaTable && entry[1] !== globals) yield entry[1];
}

/** Implements `loadstring`. Returns nil and the reason if the text is not a valid program. */
function load(args: Arguments, globals: LuaTable): readonly Value[] {
  // One step that can take a second and many MiB.
  args.machine.checkMemory(0);
  args.machine.checkDeadline();
  try {
    const [source, name] = [args.text(1), args.at(2) === undefined ? "string" : args.text(2)];
    return [compile(source, name, args.machine, globals, nodeCountUpTo(MAX_NODES))];
  } catch (error) {
    if (error instanceof LuaError) return [undefined, error.value];
    throw error;
  }
}
