/** Compiled Lua code and the state that its runs share. Only one run at a time is possible. */
import { latin1 } from "../../buffers.ts";
import { textOf } from "../../lua/libraries/base.ts";
import { Machine, ScriptLimitError } from "../../lua/machine.ts";
import { LuaTable } from "../../lua/table.ts";
import { LuaError, type LuaFunction, type Value } from "../../lua/values.ts";
import { ReplyError } from "../../reply.ts";
import { redisLibrary, type ScriptHost } from "./library.ts";

export interface RunContext {
  readonly keys: readonly Buffer[];
  readonly args: readonly Buffer[];
  readonly host: ScriptHost;
  /** How much CPU time the program may use. */
  readonly timeMs: number;
}

/** What a program returned, or why it failed. */
export type Result = Value | ReplyError;

export const textsOf = (words: readonly Buffer[]): LuaTable => new LuaTable(words.map(latin1));

export class Program {
  readonly machine: Machine;
  /** The table `redis`, by which the program accesses the data. */
  readonly redis: LuaTable;
  /** What the present run can reach. */
  #host: ScriptHost | undefined;

  /** Error messages contain `name` before the line number. */
  constructor(name: string) {
    this.machine = new Machine(name);
    this.redis = redisLibrary(this.machine, () => this.#host as ScriptHost);
  }

  /**
   * Runs `main`. Error messages call the program `title`. If this throws ScriptLimitError, nothing that the run did may
   * be kept.
   */
  run(
    main: LuaFunction,
    args: readonly Value[],
    { host, timeMs }: Pick<RunContext, "host" | "timeMs">,
    title: string,
  ): Result {
    this.#host = host;
    this.machine.start(timeMs);
    try {
      return main(args)[0];
    } catch (error) {
      return new ReplyError(`${this.failure(error)} script: ${title}, on @${this.#locationOf(error)}.`);
    } finally {
      this.#host = undefined;
    }
  }

  /** The error message in Redis' words. Rethrows errors that a program cannot cause. */
  failure(error: unknown): string {
    if (error instanceof ScriptLimitError) throw error;
    const isDeep = error instanceof RangeError;
    if (!isDeep && !(error instanceof LuaError)) throw error;
    const value: Value = isDeep ? `${this.machine.location}: stack overflow` : error.value;
    const message = value instanceof LuaTable ? value.get("err") : undefined;
    const text = message === undefined ? `ERR ${textOf(this.machine, value)}` : textOf(this.machine, message);
    return Buffer.from(text, "latin1").toString();
  }

  #locationOf(error: unknown): string {
    return (error instanceof LuaError ? error.location : undefined) ?? this.machine.location;
  }
}
