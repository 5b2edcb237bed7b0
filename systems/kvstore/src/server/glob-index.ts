/**
 * Indexes glob patterns in a radix tree by their literal prefixes, so that a text is only matched against patterns with
 * its prefix. Also tracks the worst-case cost of a lookup, in passes over the text ("scans", see `Glob.scans`).
 */
import { chargeSteps } from "../store/meter.ts";
import type { Glob } from "./glob.ts";

const WORK_STEPS_PER_NODE = 0.05;

class Node<T> {
  edge: string;
  /** By the first character of their edges. */
  children: Map<number, Node<T>> | undefined;
  /** The patterns whose literal prefix ends at this node. */
  entries: Set<T> | undefined;
  /** The sum of the entries' scans. */
  scans = 0;
  /** The highest such sum over a path from here to a leaf. */
  maxScans = 0;

  constructor(edge: string) {
    this.edge = edge;
  }

  addChild(child: Node<T>): Node<T> {
    this.children ??= new Map();
    this.children.set(child.edge.charCodeAt(0), child);
    return child;
  }

  /** Finds or creates the child for `prefix` from index `at` on, splitting an edge if needed. */
  childFor(prefix: string, at: number): Node<T> {
    const child = this.children?.get(prefix.charCodeAt(at));
    if (!child) return this.addChild(new Node(prefix.slice(at)));
    let same = 1;
    while (same < child.edge.length && child.edge[same] === prefix[at + same]) same++;
    if (same === child.edge.length) return child;
    const fork = this.addChild(new Node(child.edge.slice(0, same)));
    child.edge = child.edge.slice(same);
    fork.maxScans = fork.addChild(child).maxScans;
    return fork;
  }

  /** Removes a child without entries, or merges it with its only child. */
  prune(child: Node<T>): void {
    if (child.entries?.size || (child.children?.size ?? 0) > 1) return;
    this.children?.delete(child.edge.charCodeAt(0));
    for (const grandchild of child.children?.values() ?? []) {
      grandchild.edge = child.edge + grandchild.edge;
      this.addChild(grandchild);
    }
  }

  updateMaxScans(): void {
    let below = 0;
    for (const { maxScans } of this.children?.values() ?? []) below = Math.max(below, maxScans);
    this.maxScans = this.scans + below;
  }
}

export class GlobIndex<T extends { readonly glob: Glob }> {
  readonly #root = new Node<T>("");

  /** The maximum number of passes over any one text that all patterns together need. */
  get maxScans(): number {
    return this.#root.maxScans;
  }

  add(entry: T): void {
    const { prefix, scans } = entry.glob;
    const path = this.#pathTo(prefix);
    const end = path.at(-1) as Node<T>;
    end.entries ??= new Set();
    end.entries.add(entry);
    if (scans === 0) return;
    end.scans += scans;
    end.maxScans += scans;
    path.reduceRight((child, node) => {
      node.maxScans = Math.max(node.maxScans, node.scans + child.maxScans);
      return node;
    });
  }

  /** The entry must have been added. */
  delete(entry: T): void {
    const { prefix, scans } = entry.glob;
    const path = this.#pathTo(prefix);
    const end = path.at(-1) as Node<T>;
    end.entries?.delete(entry);
    end.scans -= scans;
    for (let node = path.pop(); node; node = path.pop()) {
      if (scans > 0) node.updateMaxScans();
      path.at(-1)?.prune(node);
    }
  }

  /**
   * Calls `test` for each entry whose literal prefix begins the text, shorter prefixes first, until `test` returns
   * true. The caller must match the rest of the pattern.
   */
  someCandidate(text: string, test: (entry: T) => boolean): boolean {
    let at = 0;
    let node: Node<T> | undefined = this.#root;
    while (node && text.startsWith(node.edge, at)) {
      chargeSteps(WORK_STEPS_PER_NODE, node.edge.length);
      if (node.entries) for (const entry of node.entries) if (test(entry)) return true;
      at += node.edge.length;
      node = at < text.length ? node.children?.get(text.charCodeAt(at)) : undefined;
    }
    return false;
  }

  /** The nodes from the root to the one for this prefix. Makes those that are missing. */
  #pathTo(prefix: string): Node<T>[] {
    const path = [this.#root];
    for (let at = 0, node = this.#root; at < prefix.length; at += node.edge.length) {
      node = node.childFor(prefix, at);
      path.push(node);
    }
    return path;
  }
}

const MAX_UNGROUPED_ENTRIES = 1000;

/**
 * A `GlobIndex` for a fixed set of entries, built on demand. A large set is grouped by the first character in which
 * their prefixes differ, and a group is only indexed once a text leads to it. Indexing 50,000 in one piece would take a
 * tenth of a second.
 */
export class LazyGlobIndex<T extends { readonly glob: Glob }> {
  readonly #entries: T[];
  #index: GlobIndex<T> | undefined;
  /** By the character at `#groupedAt`. Entries with a shorter prefix are in the index. */
  #groups: Map<number, LazyGlobIndex<T>> | undefined;
  #groupedAt = 0;

  constructor(entries: T[]) {
    this.#entries = entries;
  }

  /** As in `GlobIndex`. */
  someCandidate(text: string, test: (entry: T) => boolean): boolean {
    this.#index ??= this.#build();
    if (this.#index.someCandidate(text, test)) return true;
    return this.#groups?.get(text.charCodeAt(this.#groupedAt))?.someCandidate(text, test) === true;
  }

  #build(): GlobIndex<T> {
    const entries = this.#entries.splice(0);
    const index = new GlobIndex<T>();
    const at = entries.length > MAX_UNGROUPED_ENTRIES ? sharedLength(entries) : Number.POSITIVE_INFINITY;
    for (const entry of entries)
      if (entry.glob.prefix.length <= at) index.add(entry);
      else this.#groupOf(entry.glob.prefix, at).#entries.push(entry);
    return index;
  }

  #groupOf(prefix: string, at: number): LazyGlobIndex<T> {
    this.#groups ??= new Map();
    this.#groupedAt = at;
    const group = this.#groups.get(prefix.charCodeAt(at)) ?? new LazyGlobIndex<T>([]);
    if (group.#entries.length === 0) this.#groups.set(prefix.charCodeAt(at), group);
    return group;
  }
}

/** The length of the text with which all prefixes begin. */
function sharedLength(entries: readonly { readonly glob: Glob }[]): number {
  let shared = entries[0]?.glob.prefix ?? "";
  for (const { glob } of entries) while (!glob.prefix.startsWith(shared)) shared = shared.slice(0, -1);
  return shared.length;
}
