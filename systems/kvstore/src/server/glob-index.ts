/** Many patterns in a radix tree of their literal prefixes, so that a text is only compared with those that begin like it. */
import { chargeSteps } from "../store/meter.ts";
import type { Glob } from "./glob.ts";

const NODE_STEPS = 0.05;

class Node<T> {
  /** The text between the parent and this node. */
  edge: string;
  /** By the first character of their edges. */
  children: Map<number, Node<T>> | undefined;
  /** Those whose prefix ends here. */
  entries: Set<T> | undefined;
  /** The sum of the entries' scans. */
  scans = 0;
  /** The highest such sum over a path from here to a leaf. */
  maxScans = 0;

  constructor(edge: string) {
    this.edge = edge;
  }

  adopt(child: Node<T>): Node<T> {
    this.children ??= new Map();
    this.children.set(child.edge.charCodeAt(0), child);
    return child;
  }

  /** Makes the child that the prefix leads to from `at` on, unless it exists. */
  childFor(prefix: string, at: number): Node<T> {
    const child = this.children?.get(prefix.charCodeAt(at));
    if (!child) return this.adopt(new Node(prefix.slice(at)));
    let same = 1;
    while (same < child.edge.length && child.edge[same] === prefix[at + same]) same++;
    if (same === child.edge.length) return child;
    const fork = this.adopt(new Node(child.edge.slice(0, same)));
    child.edge = child.edge.slice(same);
    fork.maxScans = fork.adopt(child).maxScans;
    return fork;
  }

  /** Removes a child that has no entries and is no fork. */
  prune(child: Node<T>): void {
    if (child.entries?.size || (child.children?.size ?? 0) > 1) return;
    this.children?.delete(child.edge.charCodeAt(0));
    for (const heir of child.children?.values() ?? []) {
      heir.edge = child.edge + heir.edge;
      this.adopt(heir);
    }
  }

  recount(): void {
    let below = 0;
    for (const { maxScans } of this.children?.values() ?? []) below = Math.max(below, maxScans);
    this.maxScans = this.scans + below;
  }
}

export class GlobIndex<T extends { readonly glob: Glob }> {
  readonly #root = new Node<T>("");

  /** The most passes over one text that all patterns together can take. */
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
      if (scans > 0) node.recount();
      path.at(-1)?.prune(node);
    }
  }

  /**
   * Calls `test` for the entries whose prefix the text begins with, shorter prefixes first, until it returns true. The
   * rest of their patterns is not compared.
   */
  someCandidate(text: string, test: (entry: T) => boolean): boolean {
    let at = 0;
    let node: Node<T> | undefined = this.#root;
    while (node && text.startsWith(node.edge, at)) {
      chargeSteps(NODE_STEPS, node.edge.length);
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

/** Up to so many entries are indexed at once. */
const FEW_ENTRIES = 1000;

/**
 * For fixed entries. Very many are grouped by the first character in which their prefixes differ, and a group is only
 * indexed once a text leads to it. Indexing 50,000 in one piece would take a tenth of a second.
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
    const at = entries.length > FEW_ENTRIES ? sharedLength(entries) : Number.POSITIVE_INFINITY;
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
