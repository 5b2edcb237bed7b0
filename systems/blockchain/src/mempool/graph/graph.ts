/**
 * The dependency graph of the mempool's transactions. It maintains totals over each entry's ancestors and descendants,
 * since limits, eviction and mining need them all the time.
 *
 * A block may add or remove ten thousand entries synchronously, and updating maps, heaps and totals for them would
 * block the event loop. So it only flips their `isVisible` flags. Added entries are put into the maps beforehand
 * (`stage`), and removed ones are deleted afterwards (`cleanUp`). Ranks and totals are updated lazily.
 *
 * Invariants of the visible entries, which `assertConsistent` checks in tests:
 * 1. `parents` and `children` mirror each other and the spent outputs.
 * 2. The totals match the actual ancestors and descendants.
 * 3. No output is spent twice.
 */
import { hashKey } from "../../primitives/hash.ts";
import { type OutPoint, outPointKey } from "../../primitives/transaction.ts";
import { runToEnd, type Steps } from "../../time-slices.ts";
import { ancestorScore, descendantScore, type PoolEntry } from "./entry.ts";
import { IndexedHeap } from "./heap.ts";
import { addTo, closure, withAncestors, withDescendants } from "./relatives.ts";

const ifVisible = (entry: PoolEntry | undefined): PoolEntry | undefined => (entry?.isVisible ? entry : undefined);

export class PoolGraph {
  readonly #byTxid = new Map<string, PoolEntry>();
  readonly #byWtxid = new Map<string, PoolEntry>();
  /** By the output that they spend. */
  readonly #spenders = new Map<string, PoolEntry>();
  readonly #miningHeap = new IndexedHeap<PoolEntry>(ancestorScore, (a, b) => a.key < b.key);
  readonly #evictionHeap = new IndexedHeap<PoolEntry>(
    (entry) => -descendantScore(entry),
    (a, b) => a.time > b.time,
  );
  #staged: PoolEntry[] = [];
  /** Staged entries whose outputs are or were spent by a visible one. */
  readonly #stagedParents = new Set<PoolEntry>();
  /** Withdrawn entries that still have relatives. */
  #stillLinked: PoolEntry[] = [];
  /** Entries whose place in the heaps is out of date. */
  readonly #unranked: PoolEntry[] = [];
  /** Withdrawn or discarded entries that `cleanUp` has yet to delete from the maps. */
  readonly #withdrawn: PoolEntry[] = [];
  size = 0;
  vbytes = 0;
  usageBytes = 0;
  totalFee = 0;

  get(txid: Buffer): PoolEntry | undefined {
    return this.byKey(hashKey(txid));
  }

  byKey(key: string): PoolEntry | undefined {
    return ifVisible(this.#byTxid.get(key));
  }

  getByWtxid(wtxid: Buffer): PoolEntry | undefined {
    return ifVisible(this.#byWtxid.get(hashKey(wtxid)));
  }

  spender(outpoint: OutPoint): PoolEntry | undefined {
    return this.spenderByKey(outPointKey(outpoint));
  }

  spenderByKey(outpoint: string): PoolEntry | undefined {
    return ifVisible(this.#spenders.get(outpoint));
  }

  /** In the order in which they came. */
  *entries(): Generator<PoolEntry> {
    for (const entry of this.#byTxid.values()) if (entry.isVisible) yield entry;
  }

  filter(isWanted: (entry: PoolEntry) => boolean): PoolEntry[] {
    return [...this.#byTxid.values()].filter((entry) => entry.isVisible && isWanted(entry));
  }

  /** The entry with the lowest descendant score: the next to be evicted. */
  get worst(): PoolEntry | undefined {
    runToEnd(this.rank());
    return this.#evictionHeap.first;
  }

  *byAncestorRate(): Generator<PoolEntry> {
    runToEnd(this.rank());
    yield* this.#miningHeap.inOrder();
  }

  /** All ancestors in the pool of a transaction with these inputs. Undefined if there are more than `limit`. */
  ancestorsOf(
    inputs: readonly { readonly prevout: OutPoint }[],
    limit = Number.POSITIVE_INFINITY,
  ): Set<PoolEntry> | undefined {
    const parents = inputs.flatMap(({ prevout }) => this.get(prevout.hash) ?? []);
    return closure(parents, (entry) => entry.parents, limit);
  }

  /** The entries and all their descendants, in an order in which they can leave. */
  descendantsFirst(roots: Iterable<PoolEntry>): PoolEntry[] {
    const all = [...withDescendants(roots)].filter(({ isVisible }) => isVisible);
    return all.sort((a, b) => b.ancestors.count - a.ancestors.count);
  }

  /** Adds an entry that has no children in the pool. None of the outputs that it spends may already be spent there. */
  add(entry: PoolEntry): void {
    this.#index(entry);
    for (const { prevout } of entry.tx.inputs) {
      const parent = this.#byTxid.get(hashKey(prevout.hash));
      if (parent?.isVisible) link(parent, entry);
      else if (parent && this.#staged.length > 0) this.#stagedParents.add(parent);
    }
    this.#setVisible(entry, true);
    entry.recount();
    this.#miningHeap.add(entry);
    this.#evictionHeap.add(entry);
    for (const other of withAncestors([entry])) if (other !== entry) this.#adjust(other, "descendants", entry, 1);
  }

  /** Removes an entry but not its descendants. */
  remove(entry: PoolEntry): void {
    if (entry.parents.size + entry.children.size > 0) this.#removeFromTotals(entry);
    this.#setVisible(entry, false);
    this.#unindex(entry);
    this.#rerank(entry);
  }

  /** As `remove`, for many entries at once. Call `unlinkWithdrawn` after the last, in the same step. */
  withdraw(entry: PoolEntry): void {
    this.#setVisible(entry, false);
    this.#unranked.push(entry);
    this.#withdrawn.push(entry);
    if (entry.parents.size + entry.children.size > 0) this.#stillLinked.push(entry);
  }

  /** Links between two withdrawn entries can wait for `cleanUp`. */
  unlinkWithdrawn(): void {
    const parents: PoolEntry[] = [];
    const children: PoolEntry[] = [];
    for (const entry of this.#stillLinked) {
      for (const parent of entry.parents) if (parent.isVisible && parent.children.delete(entry)) parents.push(parent);
      for (const child of entry.children) if (child.isVisible && child.parents.delete(entry)) children.push(child);
    }
    this.#stillLinked = [];
    this.#markStale(parents, children);
  }

  /**
   * Adds a transaction of the tip's block, invisible until `publishStaged`. It must already be linked to its relatives
   * in that block. Since it is confirmed, no visible entry can have its id or its inputs.
   */
  stage(entry: PoolEntry): void {
    entry.isVisible = false;
    this.#index(entry);
    this.#staged.push(entry);
    if (this.#spendersOf(entry).length > 0) this.#stagedParents.add(entry);
  }

  publishStaged(): void {
    const parents = [...this.#stagedParents];
    const children: PoolEntry[] = [];
    for (const parent of parents) {
      for (const child of this.#spendersOf(parent)) {
        link(parent, child);
        children.push(child);
      }
    }
    for (const entry of this.#takeStaged()) {
      this.#setVisible(entry, true);
      this.#unranked.push(entry);
    }
    this.#markStale(parents, children);
  }

  discardStaged(): void {
    for (const entry of this.#takeStaged()) this.#withdrawn.push(entry);
  }

  /** Brings the heaps up to date. Several callers may do so at once. */
  *rank(): Steps<void> {
    for (; this.#unranked.length > 0; yield) this.#rerank(this.#unranked.pop() as PoolEntry);
  }

  /** Does the deferred work: updates the heaps, and deletes withdrawn entries from the maps. */
  *cleanUp(): Steps<void> {
    yield* this.rank();
    for (; this.#withdrawn.length > 0; yield) {
      const entry = this.#withdrawn.pop() as PoolEntry;
      this.#unindex(entry);
      this.#unlink(entry);
    }
  }

  /** Adds to the fee that determines the entry's rank. */
  prioritise(entry: PoolEntry, feeDelta: number): void {
    entry.feeDelta += feeDelta;
    for (const other of new Set([...withAncestors([entry]), ...withDescendants([entry])])) this.#recount(other);
  }

  #takeStaged(): readonly PoolEntry[] {
    const staged = this.#staged;
    this.#staged = [];
    this.#stagedParents.clear();
    return staged;
  }

  #spendersOf({ tx, txid: hash }: PoolEntry): PoolEntry[] {
    return tx.outputs.flatMap((_, index) => this.spender({ hash, index }) ?? []);
  }

  #setVisible(entry: PoolEntry, isVisible: boolean): void {
    const sign = isVisible ? 1 : -1;
    entry.isVisible = isVisible;
    this.size += sign;
    this.vbytes += sign * entry.vsize;
    this.usageBytes += sign * entry.usageBytes;
    this.totalFee += sign * entry.fee;
  }

  #index(entry: PoolEntry): void {
    this.#byTxid.set(entry.key, entry);
    this.#byWtxid.set(hashKey(entry.wtxid), entry);
    for (const { prevout } of entry.tx.inputs) this.#spenders.set(outPointKey(prevout), entry);
  }

  /** A newer entry may have taken over a key since this one was withdrawn. */
  #unindex(entry: PoolEntry): void {
    const forget = (map: Map<string, PoolEntry>, key: string): boolean => map.get(key) === entry && map.delete(key);
    forget(this.#byTxid, entry.key);
    forget(this.#byWtxid, hashKey(entry.wtxid));
    for (const { prevout } of entry.tx.inputs) forget(this.#spenders, outPointKey(prevout));
  }

  /** Marks totals as stale after links changed: of `parents` and their ancestors, `children` and their descendants. */
  #markStale(parents: readonly PoolEntry[], children: readonly PoolEntry[]): void {
    for (const entry of [...withAncestors(parents), ...withDescendants(children)]) {
      entry.isStale = true;
      this.#unranked.push(entry);
    }
  }

  #removeFromTotals(entry: PoolEntry): void {
    const ancestors = withAncestors([entry]);
    const descendants = withDescendants([entry]);
    for (const other of descendants) if (other !== entry) this.#adjust(other, "ancestors", entry, -1);
    for (const other of ancestors) if (other !== entry) this.#adjust(other, "descendants", entry, -1);
    // Entries that were related only through this one are no longer related, so their totals must be counted again.
    this.#unlink(entry);
    if (ancestors.size > 1 && descendants.size > 1) {
      for (const other of [...ancestors, ...descendants]) if (other !== entry) this.#recount(other);
    }
  }

  #recount(entry: PoolEntry): void {
    entry.recount();
    this.#rerank(entry);
  }

  #adjust(entry: PoolEntry, side: "ancestors" | "descendants", other: PoolEntry, sign: 1 | -1): void {
    // A stale entry's totals will be recounted from its links anyway.
    if (entry.isStale) return;
    addTo(entry[side], other, sign);
    this.#rerank(entry);
  }

  #rerank(entry: PoolEntry): void {
    for (const heap of [this.#miningHeap, this.#evictionHeap]) {
      if (!entry.isVisible) heap.remove(entry);
      else if (heap.has(entry)) heap.update(entry);
      else heap.add(entry);
    }
  }

  #unlink(entry: PoolEntry): void {
    if (entry.parents.size + entry.children.size === 0) return;
    for (const parent of entry.parents) parent.children.delete(entry);
    for (const child of entry.children) child.parents.delete(entry);
    entry.parents.clear();
    entry.children.clear();
  }
}

function link(parent: PoolEntry, child: PoolEntry): void {
  parent.children.add(child);
  child.parents.add(parent);
}
