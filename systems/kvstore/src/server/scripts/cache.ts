/**
 * The scripts that this member has compiled, by checksum: those that it has run, and those that clients have loaded
 * (loaded.ts). After a failover, the new primary only knows the loaded ones. After a switchover it also
 * knows those that ran last.
 */
import { MAX_NODES } from "../../lua/ast.ts";
import { LuaError } from "../../lua/values.ts";
import { ReplyError } from "../../reply.ts";
import type { ReadablePartsTable } from "../../store/keyspace.ts";
import { ScriptEnvironment } from "./environment.ts";
import { loadedSource } from "./loaded.ts";
import { Script, shaOf } from "./script.ts";
import { shebangOf } from "./shebang.ts";

const MAX_BYTES = 64 * 1024 * 1024;
/**
 * Some applications put values into a script's text. Redis and Valkey keep as many of the scripts from EVAL.
 * @limit kvstore: cached EVAL scripts that have run only once | the oldest script is evicted, as in Redis. EVALSHA then
 * returns `NOSCRIPT` for it
 */
const MAX_ONE_OFFS = 500;
/** Of the others only the source is kept. Their code would outlive V8's young generation, and pile up as garbage. */
const MAX_COMPILED_ONE_OFFS = 32;
const MAX_UNCOMPILED_SHARE = 1 / 4;

type Listed = Pick<Script, "sha" | "source" | "nodes">;

/** Scripts by checksum, in the order in which they were added. */
class ScriptList<T extends Listed = Script> {
  readonly bySha = new Map<string, T>();
  #sizeBytes = 0;
  #astNodes = 0;

  /** Of the cache's limits, in bytes or in nodes, whichever is higher. */
  get share(): number {
    return Math.max(this.#sizeBytes / MAX_BYTES, this.#astNodes / MAX_NODES);
  }

  get oldest(): T {
    return this.bySha.values().next().value as T;
  }

  add(script: T): void {
    this.bySha.set(script.sha, script);
    this.#sizeBytes += script.source.length;
    this.#astNodes += script.nodes;
  }

  delete(script: T): void {
    if (!this.bySha.delete(script.sha)) return;
    this.#sizeBytes -= script.source.length;
    this.#astNodes -= script.nodes;
  }
}

export class ScriptCache {
  #environment: ScriptEnvironment | undefined;
  /** The most recently used script comes last. */
  #scripts = new ScriptList();
  /** Those of `#scripts` that were neither loaded nor called again. */
  #oneOffs = new ScriptList();
  /** Older one-offs, which are not among `#scripts`. */
  #uncompiled = new ScriptList<Listed>();
  /** The last of `#scripts`. Clients often send one script many times, and comparing it costs less than its SHA-1. */
  #latest: Script | undefined;
  /** The sources from the last primary, by checksum. They are compiled when they are called. */
  #inherited = new Map<string, Buffer>();

  get count(): number {
    return this.#scripts.bySha.size + this.#uncompiled.bySha.size;
  }

  /** The most recently used script comes first. */
  get recent(): readonly Script[] {
    return [...this.#scripts.bySha.values()].reverse();
  }

  /** `isCompiledOnly` leaves out the older one-offs, and inherited scripts that were not called. */
  recentSources(maxBytes: number, isCompiledOnly = false): readonly Buffer[] {
    const oneOffs = isCompiledOnly ? [] : [...this.#uncompiled.bySha.values()].reverse();
    const inherited = isCompiledOnly ? [] : [...this.#inherited];
    const unused = inherited.filter(([sha]) => !this.isCached(sha)).map(([, source]) => source);
    let sizeBytes = 0;
    return [...[...this.recent, ...oneOffs].map(({ source }) => source), ...unused].filter(({ length }) => {
      const fits = sizeBytes + length <= maxBytes;
      if (fits) sizeBytes += length;
      return fits;
    });
  }

  inherit(sources: readonly Buffer[]): void {
    this.#inherited = new Map(sources.map((source) => [shaOf(source), source]));
  }

  isCached(sha: string): boolean {
    return this.#scripts.bySha.has(sha) || this.#uncompiled.bySha.has(sha);
  }

  has(word: string, parts: ReadablePartsTable): boolean {
    const sha = word.toLowerCase();
    return this.isCached(sha) || this.#inherited.has(sha) || loadedSource(parts, sha) !== undefined;
  }

  find(word: string, parts: ReadablePartsTable): Script | undefined {
    const sha = word.toLowerCase();
    return (
      this.#getAndTouch(sha) ??
      this.#compileStored(
        this.#uncompiled.bySha.get(sha)?.source ?? this.#inherited.get(sha) ?? loadedSource(parts, sha),
      )
    );
  }

  /** Returns the cached script, or compiles it. Returns an error if the source does not compile. */
  add(source: Buffer): Script | ReplyError {
    return this.#add(source, MAX_NODES, true);
  }

  /** Like `add`, for a script that will be called by its checksum. */
  load(source: Buffer): Script | ReplyError {
    return this.#add(source, MAX_NODES, false);
  }

  clear(): void {
    this.#scripts = new ScriptList();
    this.#oneOffs = new ScriptList();
    this.#uncompiled = new ScriptList();
    this.#inherited.clear();
    this.#latest = undefined;
  }

  #add(source: Buffer, maxNodes: number, isOneOff: boolean): Script | ReplyError {
    const sha = this.#latest?.source.equals(source) ? this.#latest.sha : shaOf(source);
    const known = this.#getAndTouch(sha);
    if (known) return known;
    const shebang = shebangOf(source.toString("latin1"));
    if (shebang instanceof ReplyError) return shebang;
    try {
      this.#environment ??= new ScriptEnvironment();
      const script = new Script(this.#environment, source, sha, shebang, maxNodes);
      this.#scripts.add(script);
      const uncompiled = this.#uncompiled.bySha.get(sha);
      if (uncompiled) this.#uncompiled.delete(uncompiled);
      else if (isOneOff) this.#oneOffs.add(script);
      this.#latest = script;
      this.#evict();
      return script;
    } catch (error) {
      if (!(error instanceof LuaError)) throw error;
      return new ReplyError(`ERR Error compiling script (new function): ${error.message}`);
    }
  }

  #getAndTouch(sha: string): Script | undefined {
    const script = this.#scripts.bySha.get(sha);
    if (!script) return undefined;
    this.#oneOffs.delete(script);
    if (script === this.#latest) return script;
    this.#scripts.delete(script);
    this.#scripts.add(script);
    this.#latest = script;
    return script;
  }

  /** Applies no size limit, since an earlier version without one may have stored the script. */
  #compileStored(source: Buffer | undefined): Script | undefined {
    const script = source && this.#add(source, Number.POSITIVE_INFINITY, false);
    return script instanceof Script ? script : undefined;
  }

  #evict(): void {
    if (this.#oneOffs.bySha.size > MAX_COMPILED_ONE_OFFS) this.#dropCode(this.#oneOffs.oldest);
    while (this.#scripts.share > 1 && this.#scripts.bySha.size > 1) {
      // If one-offs always went first, a cache full of old scripts would keep no new one until its second call.
      const isFlooded = this.#oneOffs.share > 0.5 && this.#oneOffs.oldest !== this.#latest;
      this.#forget((isFlooded ? this.#oneOffs : this.#scripts).oldest);
    }
    const uncompiled = this.#uncompiled;
    while (uncompiled.bySha.size + this.#oneOffs.bySha.size > MAX_ONE_OFFS || uncompiled.share > MAX_UNCOMPILED_SHARE)
      uncompiled.delete(uncompiled.oldest);
  }

  #dropCode(script: Script): void {
    this.#forget(script);
    this.#uncompiled.add({ sha: script.sha, source: script.source, nodes: 0 });
  }

  #forget(script: Script): void {
    this.#scripts.delete(script);
    this.#oneOffs.delete(script);
  }
}
