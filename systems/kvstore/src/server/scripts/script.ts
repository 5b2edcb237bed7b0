/** A Lua script for EVAL, compiled once and run as often as it is called. */
import { hash } from "node:crypto";
import { nodeCountUpTo } from "../../lua/ast.ts";
import { compile } from "../../lua/compile.ts";
import { globalsFor } from "../../lua/globals.ts";
import type { LuaTable } from "../../lua/table.ts";
import type { LuaFunction } from "../../lua/values.ts";
import { Program, type Result, type RunContext, textsOf } from "./program.ts";
import type { Shebang } from "./shebang.ts";

export const shaOf = (source: Buffer): string => hash("sha1", source);

export class Script {
  readonly sha: string;
  readonly source: Buffer;
  /** The nodes of its syntax tree. */
  readonly nodes: number;
  readonly isReadonly: boolean;
  readonly flags: readonly string[];
  readonly declaresFlags: boolean;
  readonly #program = new Program("user_script");
  readonly #globals: LuaTable;
  readonly #main: LuaFunction;

  /** Throws LuaError if the source does not compile. */
  constructor(source: Buffer, sha: string, { flags, length }: Shebang, maxNodes?: number) {
    this.sha = sha;
    // A copy, because the source is a view of the client's request, which would otherwise stay in memory.
    this.source = Buffer.from(source);
    this.isReadonly = flags.has("no-writes");
    this.declaresFlags = length > 0;
    // As in Redis, a script without a first line of flags may use any slot of its shard.
    this.flags = length === 0 ? ["allow-cross-slot-keys"] : [...flags];
    const { machine, redis } = this.#program;
    this.#globals = globalsFor(machine, { redis, server: redis });
    const nodes = nodeCountUpTo(maxNodes);
    // Keep the line break of the first line, so that the numbers of the other lines stay right.
    this.#main = compile(source.toString("latin1", length), "user_script", machine, this.#globals, nodes);
    this.nodes = nodes.count;
  }

  run(run: RunContext): Result {
    this.#globals.isReadonly = false;
    this.#globals.set("KEYS", textsOf(run.keys));
    this.#globals.set("ARGV", textsOf(run.args));
    this.#globals.isReadonly = true;
    return this.#program.run(this.#main, [], run, this.sha);
  }
}
