/**
 * The interpreter and the libraries that a member's scripts share, as in Redis. They take far more memory than a small
 * script. No script can leave anything in them: all their tables are read-only, and each run resets the interpreter.
 */
import type { NodeCount } from "../../lua/ast.ts";
import { compile } from "../../lua/compile.ts";
import { globalsFor } from "../../lua/globals.ts";
import type { LuaTable } from "../../lua/table.ts";
import type { LuaFunction } from "../../lua/values.ts";
import { Program, type Result, type RunContext, textsOf } from "./program.ts";

const NAME = "user_script";

/** Only one script can run at a time. */
export class ScriptEnvironment {
  readonly #program = new Program(NAME);
  readonly #globals = globalsFor(this.#program.machine, { redis: this.#program.redis, server: this.#program.redis });

  /** Throws LuaError if the source does not compile. */
  compile(source: string, nodes: NodeCount): LuaFunction {
    return compile(source, NAME, this.#program.machine, this.#globals, nodes);
  }

  run(main: LuaFunction, run: RunContext, title: string): Result {
    this.#setArguments(textsOf(run.keys), textsOf(run.args));
    try {
      return this.#program.run(main, [], run, title);
    } finally {
      // They may be large, and the script may have put more into them.
      this.#setArguments(undefined, undefined);
    }
  }

  #setArguments(keys: LuaTable | undefined, args: LuaTable | undefined): void {
    this.#globals.isReadonly = false;
    this.#globals.set("KEYS", keys);
    this.#globals.set("ARGV", args);
    this.#globals.isReadonly = true;
  }
}
