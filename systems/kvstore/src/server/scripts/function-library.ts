/**
 * A function library (FUNCTION LOAD): Lua code whose first line names it, such as `#!lua name=mylib`. The code runs
 * once when it is loaded, to register its functions. It cannot access any data then.
 */
import { KvStoreError } from "../../errors.ts";
import { type Arguments, tableOf } from "../../lua/arguments.ts";
import { type NodeCount, nodeCountUpTo } from "../../lua/ast.ts";
import { compile } from "../../lua/compile.ts";
import { globalsFor } from "../../lua/globals.ts";
import { ScriptLimitError } from "../../lua/machine.ts";
import { LuaTable } from "../../lua/table.ts";
import { LuaError, type LuaFunction, type Value } from "../../lua/values.ts";
import { redisWords } from "../../resp/inline.ts";
import { refusal } from "../../store/collections/arguments.ts";
import { MAX_METADATA_NAME_BYTES } from "../../store/metadata.ts";
import { LOG_LEVELS, REDIS_VERSIONS, redisError } from "./library.ts";
import { Program, type Result, type RunContext, textsOf } from "./program.ts";
import { FLAGS } from "./shebang.ts";

export const ENGINE = "LUA";

export interface LibraryFunction {
  readonly name: string;
  readonly description: string | undefined;
  readonly flags: readonly string[];
  readonly callback: LuaFunction;
}

const WRONG_NAME =
  "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long";
const NAME = /^[a-zA-Z0-9_]+$/;
const LOAD_MS = 500;

export class FunctionLibrary {
  readonly name: string;
  readonly code: Buffer;
  readonly functions = new Map<string, LibraryFunction>();
  readonly #program = new Program("user_function");
  readonly #nodes: NodeCount;
  #isLoaded = false;

  /** Throws `bad-arguments` with Redis' error text if the code is not a valid library. */
  constructor(code: Buffer, maxNodes?: number) {
    this.#nodes = nodeCountUpTo(maxNodes);
    this.code = code;
    const text = code.toString("latin1");
    this.name = nameIn(text);
    this.#load(text.slice(text.indexOf("\n")));
    if (this.functions.size === 0) throw refusal("No functions registered");
  }

  /** The number of syntax nodes, which counts towards `MAX_NODES` (lua/ast.ts). */
  get nodes(): number {
    return this.#nodes.count;
  }

  run({ name, callback }: LibraryFunction, run: RunContext): Result {
    return this.#program.run(callback, [textsOf(run.keys), textsOf(run.args)], run, name);
  }

  #load(source: string): void {
    const { machine, redis } = this.#program;
    const globals = globalsFor(machine, { redis, server: redis });
    // While the code is loading, it can only use the functions that register functions.
    const scope = new LuaTable();
    scope.metatable = LuaTable.from({ __index: this.#globalsWhileLoading(globals.metatable) });
    scope.isReadonly = true;
    const main = this.#compile(source, scope);
    machine.start(LOAD_MS);
    try {
      main([]);
    } catch (error) {
      if (error instanceof ScriptLimitError) throw refusal("Error registering functions: ERR FUNCTION LOAD timeout");
      throw refusal(`Error registering functions: ${this.#program.failure(error)}`);
    }
    scope.metatable.set("__index", globals);
    this.#isLoaded = true;
  }

  #compile(source: string, scope: LuaTable): LuaFunction {
    try {
      return compile(source, "user_function", this.#program.machine, scope, this.#nodes);
    } catch (error) {
      if (!(error instanceof LuaError)) throw error;
      throw refusal(`Error compiling function: ${error.message}`);
    }
  }

  /** The globals while the code is loading. `metatable` refuses unknown names. */
  #globalsWhileLoading(metatable: LuaTable | undefined): LuaTable {
    const { machine } = this.#program;
    const library = { register_function: (args: Arguments) => this.#register(args), log: () => [] };
    const redis = tableOf(machine, library, { ...LOG_LEVELS, ...REDIS_VERSIONS });
    const names = LuaTable.from({ redis, server: redis });
    for (const table of [redis, names]) {
      table.metatable = metatable;
      table.isReadonly = true;
    }
    return names;
  }

  #register({ machine, values }: Arguments): readonly Value[] {
    // A function may have kept a reference to the load-time `redis` table, and call this later.
    if (this.#isLoaded) throw redisError(machine, ONLY_LOADING);
    const found =
      values.length === 1
        ? fromNamedArguments(values[0])
        : values.length === 2
          ? fromPositionalArguments(values)
          : WRONG_COUNT;
    const problem = typeof found === "string" ? found : this.#problemOf(found.name);
    if (problem !== undefined) throw redisError(machine, problem);
    const registered = found as LibraryFunction;
    this.functions.set(registered.name, registered);
    return [];
  }

  #problemOf(name: string): string | undefined {
    if (!NAME.test(name)) return WRONG_NAME;
    return this.functions.has(name) ? "Function already exists in the library" : undefined;
  }
}

/** The words of the first line. Undefined if the line has no end, or its quotes don't match. */
function firstLine(text: string): readonly string[] | undefined {
  const end = text.indexOf("\n");
  try {
    return end < 0 ? undefined : redisWords(text.slice(0, end));
  } catch (error) {
    if (error instanceof KvStoreError) return undefined;
    throw error;
  }
}

function nameIn(text: string): string {
  if (!text.startsWith("#!")) throw refusal("Missing library metadata");
  const [first, ...words] = firstLine(text) ?? [];
  if (first === undefined) throw refusal("Invalid library metadata");
  const engine = first.slice(2);
  let name: string | undefined;
  for (const word of words) {
    if (!/^name=/i.test(word)) throw refusal(`Invalid metadata value given: ${word}`);
    if (name !== undefined) throw refusal("Invalid metadata value, name argument was given multiple times");
    name = word.slice("name=".length);
  }
  if (name === undefined) throw refusal("Library name was not given");
  if (!NAME.test(name)) throw refusal(WRONG_NAME);
  if (name.length > MAX_METADATA_NAME_BYTES) throw refusal(`Library names may have ${MAX_METADATA_NAME_BYTES} bytes`);
  if (engine.toUpperCase() !== ENGINE) throw refusal(`Engine '${engine}' not found`);
  return name;
}

const WRONG_COUNT = "wrong number of arguments to redis.register_function";
const ONLY_LOADING = "redis.register_function can only be called on FUNCTION LOAD command";

function fromPositionalArguments([name, callback]: readonly Value[]): LibraryFunction | string {
  if (typeof name !== "string") return "first argument to redis.register_function must be a string";
  if (typeof callback !== "function") return "second argument to redis.register_function must be a function";
  return { name, callback, description: undefined, flags: [] };
}

/** Reads `{function_name=, callback=, flags={}, description=}`. Returns an error message if it is invalid. */
function fromNamedArguments(table: Value): LibraryFunction | string {
  if (!(table instanceof LuaTable))
    return "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).";
  let [name, description]: (string | undefined)[] = [];
  let callback: LuaFunction | undefined;
  let flags: readonly string[] = [];
  for (let entry = table.next(undefined); entry; entry = table.next(entry[0])) {
    const [key, value] = entry;
    const word = typeof key === "string" ? key.toLowerCase() : undefined;
    if (word === undefined) return "named argument key given to redis.register_function is not a string";
    if (word === "function_name" || word === "description") {
      if (typeof value !== "string") return `${word} argument given to redis.register_function must be a string`;
      if (word === "description") description = value;
      else name = value;
    } else if (word === "callback") {
      if (typeof value !== "function") return "callback argument given to redis.register_function must be a function";
      callback = value;
    } else if (word === "flags") {
      if (!(value instanceof LuaTable))
        return "flags argument to redis.register_function must be a table representing function flags";
      const given = value.items.map((flag) => FLAGS.find((known) => known === String(flag).toLowerCase()));
      if (given.includes(undefined)) return "unknown flag given";
      flags = FLAGS.filter((flag) => given.includes(flag));
    } else return "unknown argument given to redis.register_function";
  }
  if (name === undefined) return "redis.register_function must get a function name argument";
  if (!callback) return "redis.register_function must get a callback argument";
  return { name, description, flags, callback };
}
