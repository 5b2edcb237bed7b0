/**
 * The scripts that this member has compiled, by checksum: those that it has run, and those that clients have loaded
 * (loaded.ts). After a failover, the new primary only knows the loaded ones. After a switchover it also
 * knows those that ran last.
 */
import { MAX_NODES } from "../../lua/ast.ts";
import { LuaError } from "../../lua/values.ts";
import { ReplyError } from "../../reply.ts";
import type { ReadablePartsTable } from "../../store/keyspace.ts";
import { loadedSource } from "./loaded.ts";
import { Script, shaOf } from "./script.ts";
import { shebangOf } from "./shebang.ts";

const MAX_BYTES = 64 * 1024 * 1024;

export class ScriptCache {
  /** The most recently used script comes last. */
  readonly #scripts = new Map<string, Script>();
  /** The last of `#scripts`. Clients often send one script many times, and comparing it costs less than its SHA-1. */
  #latest: Script | undefined;
  /** The sources from the last primary, by checksum. They are compiled when they are called. */
  #inherited = new Map<string, Buffer>();
  #sizeBytes = 0;
  #astNodes = 0;

  get count(): number {
    return this.#scripts.size;
  }

  /** The most recently used script comes first. */
  get recent(): readonly Script[] {
    return [...this.#scripts.values()].reverse();
  }

  recentSources(maxBytes: number): readonly Buffer[] {
    const unused = [...this.#inherited].filter(([sha]) => !this.#scripts.has(sha)).map(([, source]) => source);
    let sizeBytes = 0;
    return [...this.recent.map(({ source }) => source), ...unused].filter(({ length }) => {
      const fits = sizeBytes + length <= maxBytes;
      if (fits) sizeBytes += length;
      return fits;
    });
  }

  inherit(sources: readonly Buffer[]): void {
    this.#inherited = new Map(sources.map((source) => [shaOf(source), source]));
  }

  isCached(sha: string): boolean {
    return this.#scripts.has(sha);
  }

  has(word: string, parts: ReadablePartsTable): boolean {
    const sha = word.toLowerCase();
    return this.#scripts.has(sha) || this.#inherited.has(sha) || loadedSource(parts, sha) !== undefined;
  }

  find(word: string, parts: ReadablePartsTable): Script | undefined {
    const sha = word.toLowerCase();
    return this.#getAndTouch(sha) ?? this.#compileStored(this.#inherited.get(sha) ?? loadedSource(parts, sha));
  }

  /** Returns the cached script, or compiles it. Returns an error if the source does not compile. */
  add(source: Buffer, maxNodes = MAX_NODES): Script | ReplyError {
    if (this.#latest?.source.equals(source)) return this.#latest;
    const sha = shaOf(source);
    const known = this.#getAndTouch(sha);
    if (known) return known;
    const shebang = shebangOf(source.toString("latin1"));
    if (shebang instanceof ReplyError) return shebang;
    try {
      const script = new Script(source, sha, shebang, maxNodes);
      this.#scripts.set(sha, script);
      this.#latest = script;
      this.#sizeBytes += script.source.length;
      this.#astNodes += script.nodes;
      this.#evictOldest();
      return script;
    } catch (error) {
      if (!(error instanceof LuaError)) throw error;
      return new ReplyError(`ERR Error compiling script (new function): ${error.message}`);
    }
  }

  clear(): void {
    this.#scripts.clear();
    this.#inherited.clear();
    this.#latest = undefined;
    this.#sizeBytes = 0;
    this.#astNodes = 0;
  }

  #getAndTouch(sha: string): Script | undefined {
    const script = this.#scripts.get(sha);
    if (!script || script === this.#latest) return script;
    this.#scripts.delete(sha);
    this.#scripts.set(sha, script);
    this.#latest = script;
    return script;
  }

  /** Applies no size limit, since an earlier version without one may have stored the script. */
  #compileStored(source: Buffer | undefined): Script | undefined {
    const script = source && this.add(source, Number.POSITIVE_INFINITY);
    return script instanceof Script ? script : undefined;
  }

  #evictOldest(): void {
    for (const script of this.#scripts.values()) {
      if (this.#scripts.size === 1 || (this.#sizeBytes <= MAX_BYTES && this.#astNodes <= MAX_NODES)) return;
      this.#scripts.delete(script.sha);
      this.#sizeBytes -= script.source.length;
      this.#astNodes -= script.nodes;
    }
  }
}
