/** The reads of the chain that the header tree answers. */
import { bisect } from "../bisect.ts";
import { medianTimePast } from "../consensus/difficulty.ts";
import { hashKey } from "../primitives/hash.ts";
import { findFork, locator, tips } from "./navigation.ts";
import { type Entry, forkOf } from "./tree/entry.ts";
import type { HeaderTree } from "./tree/tree.ts";
import type * as api from "./types.ts";

export class TreeView {
  readonly #tree: HeaderTree;

  constructor(tree: HeaderTree) {
    this.#tree = tree;
  }

  get genesis(): api.ChainEntry {
    return this.#tree.genesis;
  }

  get tip(): api.ChainEntry {
    return this.#tree.tip;
  }

  get bestHeader(): api.ChainEntry {
    return this.#tree.best;
  }

  get headerCount(): number {
    return this.#tree.size + this.#tree.archivedCount; // Of all branches.
  }

  get headersInMemory(): number {
    return this.#tree.size;
  }

  entry(hash: Buffer): api.ChainEntry | undefined {
    return this.#tree.get(hashKey(hash));
  }

  at(height: number): api.ChainEntry | undefined {
    return this.#tree.at(height);
  }

  heightSince(seconds: number): number {
    return bisect(0, this.#tree.tip.height + 1, (height) => (this.#tree.at(height) as Entry).maxTime >= seconds);
  }

  isActive(entry: api.ChainEntry): boolean {
    return this.#tree.isActive(asTreeEntry(entry));
  }

  ancestor(entry: api.ChainEntry, height: number): api.ChainEntry | undefined {
    return asTreeEntry(entry).ancestor(height);
  }

  fork(a: api.ChainEntry, b: api.ChainEntry): api.ChainEntry {
    return forkOf(asTreeEntry(a), asTreeEntry(b));
  }

  medianTimePast(entry: api.ChainEntry): number {
    return medianTimePast(entry);
  }

  locator(from: api.ChainEntry = this.#tree.best): Buffer[] {
    return locator(asTreeEntry(from));
  }

  findFork(hashes: readonly Buffer[]): api.ChainEntry {
    return findFork(this.#tree, hashes);
  }

  tips(): readonly api.ChainEntry[] {
    return tips(this.#tree);
  }
}

/** The chain only hands out entries of its own tree, so every `ChainEntry` is an `Entry`. */
export const asTreeEntry = (entry: api.ChainEntry): Entry => entry as Entry;
