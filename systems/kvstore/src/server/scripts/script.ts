/** A Lua script for EVAL, compiled once and run as often as it is called. */
import { hash } from "node:crypto";
import { nodeCountUpTo } from "../../lua/ast.ts";
import type { LuaFunction } from "../../lua/values.ts";
import type { ScriptEnvironment } from "./environment.ts";
import type { Result, RunContext } from "./program.ts";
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
  readonly #environment: ScriptEnvironment;
  readonly #main: LuaFunction;

  /** Throws LuaError if the source does not compile. */
  constructor(
    environment: ScriptEnvironment,
    source: Buffer,
    sha: string,
    { flags, length }: Shebang,
    maxNodes?: number,
  ) {
    this.sha = sha;
    // A view would keep the client's request in memory, and a copy in Node's pool all its neighbours.
    this.source = Buffer.alloc(source.length);
    source.copy(this.source);
    this.isReadonly = flags.has("no-writes");
    this.declaresFlags = length > 0;
    // As in Redis, a script without a first line of flags may use any slot of its shard.
    this.flags = length === 0 ? ["allow-cross-slot-keys"] : [...flags];
    this.#environment = environment;
    const nodes = nodeCountUpTo(maxNodes);
    // Keep the line break of the first line, so that the numbers of the other lines stay right.
    this.#main = environment.compile(source.toString("latin1", length), nodes);
    this.nodes = nodes.count;
  }

  run(run: RunContext): Result {
    return this.#environment.run(this.#main, run, this.sha);
  }
}
