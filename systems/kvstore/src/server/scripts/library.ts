/** Builds the Lua table `redis` (`redis.call`, `redis.log` and so on). It reaches the server through `ScriptHost`. */
import { hash } from "node:crypto";
import { type Arguments, type Library, tableOf } from "../../lua/arguments.ts";
import type { Machine } from "../../lua/machine.ts";
import { LuaTable } from "../../lua/table.ts";
import { LuaError, toText, type Value } from "../../lua/values.ts";
import { MAX_REPLY_BYTES } from "../../reply.ts";
import type { RespVersion } from "../../resp/encode.ts";
import { formatScore } from "../../store/collections/scores.ts";
import { VERSION } from "../version.ts";

export const LOG_LEVELS = { LOG_DEBUG: 0, LOG_VERBOSE: 1, LOG_NOTICE: 2, LOG_WARNING: 3 } as const;
export const REDIS_VERSIONS = {
  REDIS_VERSION: VERSION.redis,
  REDIS_VERSION_NUM: VERSION.redis.split(".").reduce((sum, part) => sum * 256 + Number(part), 0),
} as const;

const CONSTANTS = {
  ...LOG_LEVELS,
  ...REDIS_VERSIONS,
  REPL_NONE: 0,
  REPL_SLAVE: 1,
  REPL_REPLICA: 1,
  REPL_AOF: 2,
  REPL_ALL: 3,
} as const;

/** What a running program can reach outside of Lua. Its strings have one character per byte, as in Lua. */
export interface ScriptHost {
  /** The RESP version whose types the program receives. */
  respVersion: RespVersion;
  /** Runs a command. */
  call(words: readonly string[]): Value;
  /** Whether the user may run the command; undefined if there is no such command. */
  mayCall(words: readonly string[]): boolean | undefined;
  /** Writes to the server's log. */
  log(level: number, text: string): void;
}

/** The host of a program on a worker thread. Its commands may finish asynchronously. */
export interface ThreadHost extends Omit<ScriptHost, "call"> {
  callFromThread(words: readonly string[]): Value | Promise<Value>;
}

/** `host` returns what the present run can reach. */
export function redisLibrary(machine: Machine, host: () => ScriptHost): LuaTable {
  const call = (args: Arguments): Value => {
    machine.checkDeadline();
    const value = host().call(wordsIn(args));
    machine.trackAllocation(sizeOf(value));
    return value;
  };
  const library: Library = {
    call: (args) => {
      const result = call(args);
      if (result instanceof LuaTable && result.get("err") !== undefined) throw new LuaError(result, machine.location);
      return [result];
    },
    pcall: (args) => [call(args)],
    error_reply: ({ values }) => [
      isText(values) ? LuaTable.from({ err: withCode(values[0]) }) : errorTable(WRONG_TEXT),
    ],
    status_reply: ({ values }) => [isText(values) ? LuaTable.from({ ok: values[0] }) : errorTable(WRONG_TEXT)],
    sha1hex: (args) => {
      if (args.values.length !== 1) throw redisError(machine, "wrong number of arguments");
      return [hash("sha1", Buffer.from(args.text(1), "latin1"))];
    },
    setresp: (args) => {
      if (args.values.length !== 1) throw redisError(machine, "redis.setresp() requires one argument.");
      const version = args.integer(1);
      if (version !== 2 && version !== 3) throw redisError(machine, "RESP version must be 2 or 3.");
      host().respVersion = version;
      return [];
    },
    acl_check_cmd: (args) => {
      const isAllowed = host().mayCall(wordsIn(args));
      if (isAllowed === undefined) throw redisError(machine, "Invalid command passed to redis.acl_check_cmd()");
      return [isAllowed];
    },
    log: ({ values: [level, ...texts] }) => {
      if (texts.length === 0) throw redisError(machine, "redis.log() requires two arguments or more.");
      if (typeof level !== "number") throw redisError(machine, "First argument must be a number (log level).");
      if (level < LOG_LEVELS.LOG_DEBUG || level > LOG_LEVELS.LOG_WARNING)
        throw redisError(machine, "Invalid log level.");
      host().log(level, texts.map((text) => toText(text) ?? "").join(" "));
      return [];
    },
    // Only the effects of scripts are replicated, so these two change nothing.
    replicate_commands: () => [true],
    set_repl: () => [],
    // There is no debugger.
    breakpoint: () => [false],
    debug: () => [],
  };
  return tableOf(machine, library, CONSTANTS);
}

function wordsIn({ machine, values }: Arguments): readonly string[] {
  if (values.length === 0) throw redisError(machine, "Please specify at least one argument for this redis lib call");
  if (values.every((value) => typeof value === "string")) return values;
  return values.map((value) => {
    // Convert numbers with all digits; Lua's own conversion has only 14.
    const text = typeof value === "number" && !Number.isNaN(value) ? formatScore(value) : toText(value);
    if (text === undefined) throw redisError(machine, "Lua redis lib command arguments must be strings or integers");
    return text;
  });
}

const errorTable = (reason: string): LuaTable => LuaTable.from({ err: `ERR ${reason}` });

export const redisError = (machine: Machine, reason: string): LuaError =>
  new LuaError(errorTable(reason), machine.location);

const WRONG_TEXT = "wrong number or type of arguments";

const isText = (values: readonly Value[]): values is readonly [string] =>
  values.length === 1 && typeof values[0] === "string";

/** The first word of an error is its code. An error of a single word gets the default code. */
function withCode(text: string): string {
  const trimmed = text.replace(/^-/, "");
  return trimmed.includes(" ") ? trimmed : `ERR ${trimmed}`;
}

/** The size of a reply, roughly. */
function sizeOf(value: Value): number {
  if (typeof value === "string") return value.length;
  if (!(value instanceof LuaTable)) return 0;
  // RESP3 maps and sets are wrapped in a field. They are not measured, but count as the largest reply.
  if (value.length === 0) return value.get("map") || value.get("set") ? MAX_REPLY_BYTES : 0;
  return value.items.reduce<number>((size, item) => size + ITEM_BYTES + sizeOf(item), 0);
}

const ITEM_BYTES = 32;
