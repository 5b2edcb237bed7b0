/**
 * All headers that this node knows, and which of them could become the tip. The chain writes the decisions to disk.
 * The old part of the active branch is read from an archive. All other entries are in memory, and only they can become
 * the tip or invalid: call `restoreFrom` before.
 *
 * Limits: a header costs its sender a proof of work, which is nothing on regtest, and costs this node about 250 bytes.
 * So headers off the active branch are counted. Beyond `maxSideHeaders`, branches without blocks are forgotten to make
 * room: first those with less work than the tip, then all except the best branch and the one that is growing. Forgotten
 * headers can be requested again, so a flood can delay an honest branch but never exclude it. The best branch may be at
 * most `maxHeadersAhead` ahead of its blocks, except in a new node that waits for the header of its snapshot.
 */
import { type Ancestors, type Entry, isBetter } from "./entry.ts";

/** The entries of the active branch below the height `count`. */
export interface ArchivedHeaders extends Ancestors {
  readonly count: number;
  get(key: string): Entry | undefined;
  push(entry: Entry): void;
  truncate(count: number): void;
}

export class HeaderTree {
  readonly genesis: Entry;
  readonly #archive: ArchivedHeaders;
  /** All entries that are not archived. */
  readonly #entries = new Map<string, Entry>();
  /** Entries without children: the ends of all branches. */
  readonly #leaves = new Set<Entry>();
  /** Possible next tips: their whole branch is stored, has no invalid block, and is no worse than the tip. */
  readonly #candidates = new Set<Entry>();
  /** Blocks that were stored before their parents, by parent. */
  readonly #blocksAwaitingParent = new Map<Entry, Entry[]>();
  /** The active branch after the archive. */
  readonly #active: Entry[] = [];
  #best: Entry;
  #assumed: Entry | undefined;
  #lastArrival = 0;
  /** Blocks given to `prefer` get negative arrival numbers, so that they win ties. The latest gets the lowest. */
  #lastPreferredArrival = 0;

  constructor(genesis: Entry, archive: ArchivedHeaders) {
    this.genesis = genesis;
    this.#archive = archive;
    this.#best = genesis;
    if (!genesis.isArchived) this.#insert(genesis);
  }

  /** The number of entries in memory. */
  get size(): number {
    return this.#entries.size;
  }

  get archivedCount(): number {
    return this.#archive.count;
  }

  /** The number of entries that are neither in the active branch nor between it and the best header. */
  get sideCount(): number {
    return this.size - this.#active.length - (this.best.height - this.fork(this.best).height);
  }

  get tip(): Entry {
    return this.#active.at(-1) ?? this.genesis;
  }

  /** The header with the most work among those not known to be invalid. The tip if that has as much work. */
  get best(): Entry {
    return this.#best;
  }

  get leaves(): ReadonlySet<Entry> {
    return this.#leaves;
  }

  get(key: string): Entry | undefined {
    return this.#entries.get(key) ?? this.#archive.get(key);
  }

  at(height: number): Entry | undefined {
    return height < this.archivedCount ? this.#archive.at(height) : this.#active[height - this.archivedCount];
  }

  isActive(entry: Entry): boolean {
    return entry.height < this.archivedCount ? entry.isArchived : this.at(entry.height) === entry;
  }

  /** Archives the active branch below this height, which must not be above the tip's. */
  archiveBelow(height: number): void {
    for (const entry of this.#active.splice(0, height - this.archivedCount)) {
      this.#entries.delete(entry.key);
      this.#archive.push(entry);
    }
  }

  /** Takes the active branch from this height on out of the archive. */
  restoreFrom(height: number): void {
    const entries = Array.from({ length: this.archivedCount - height }, (_, i) => this.at(height + i) as Entry);
    for (const entry of entries) {
      entry.attach(entry.parent);
      this.#entries.set(entry.key, entry);
    }
    this.#active.unshift(...entries);
    this.#archive.truncate(height);
  }

  /** The last entry of the active branch that is `entry` or an ancestor of it. */
  fork(entry: Entry): Entry {
    let at = entry.ancestor(Math.min(entry.height, this.tip.height)) as Entry;
    if (this.isActive(at)) return at;
    let [low, high] = [0, at.height];
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      const between = at.ancestor(middle) as Entry;
      if (this.isActive(between)) low = middle;
      else [at, high] = [between, middle - 1];
    }
    return this.at(low) as Entry;
  }

  /** The entry's parent must be in the tree. */
  add(entry: Entry): void {
    this.#insert(entry);
    if (!entry.isInvalid && entry.work > this.#best.work) this.#best = entry;
  }

  /** Records that the entry's block is stored, which may complete its branch and those of waiting descendants. */
  blockStored(entry: Entry, transactionCount: number): void {
    entry.hasBlock = true;
    entry.transactionCount = transactionCount;
    const isLinked = entry.parent === undefined || entry.parent.chainTransactionCount > 0;
    if (isLinked) this.#link(entry);
    else
      this.#blocksAwaitingParent.set(entry.parent as Entry, [
        ...(this.#blocksAwaitingParent.get(entry.parent as Entry) ?? []),
        entry,
      ]);
  }

  /** After a snapshot: treats the entry as if its whole branch were stored. Call `allStored` once it is. */
  assume(entry: Entry): void {
    this.#assumed = entry;
    if (entry.chainTransactionCount > 0) return;
    // Each block has at least one transaction.
    entry.chainTransactionCount = entry.height + 1;
    for (const child of this.#blocksAwaitingParent.get(entry) ?? []) this.#link(child);
    this.#blocksAwaitingParent.delete(entry);
  }

  /** The last block before the snapshot, while older ones may be missing. */
  get assumed(): Entry | undefined {
    return this.#assumed;
  }

  /** Counts the transactions after the snapshot's block again, since now the number before it is known. */
  allStored(): void {
    const base = this.#assumed;
    this.#assumed = undefined;
    // Parents were added before their children.
    for (const entry of this.#entries.values())
      if (base && entry.height > base.height && entry.chainTransactionCount > 0)
        entry.chainTransactionCount = (entry.parent?.chainTransactionCount ?? 0) + entry.transactionCount;
  }

  /** Moves the tip to its child or to its parent. */
  setTip(entry: Entry): void {
    const index = entry.height - this.archivedCount;
    if (index === this.#active.length) this.#active.push(entry);
    else this.#active.length = index + 1;
    // While moving away from an invalid tip, the goal may have less work than the current tip. Keep such candidates.
    if (entry.isInvalid) return;
    if (entry.work >= this.#best.work) this.#best = entry;
    for (const other of this.#candidates) if (isWorse(other, entry)) this.#candidates.delete(other);
  }

  /** Sets the whole active branch at once. Used when loading. */
  setActive(tip: Entry): void {
    this.#active.length = 0;
    // Push, then reverse: V8 would turn an array that is filled from its end into a hash table.
    for (let at: Entry | undefined = tip; at && !at.isArchived; at = at.parent) this.#active.push(at);
    this.#active.reverse();
    tip.arrival = 0;
    this.rebuild();
  }

  /**
   * The block to move the tip to: the best candidate if it is better than the tip, or else the tip itself. A branch
   * that leaves before a snapshot's block waits until `allStored`, since nothing older can be undone before.
   */
  goal(): Entry {
    let goal = this.tip;
    for (const entry of this.#candidates)
      if ((goal.isInvalid || isBetter(entry, goal)) && this.#isReachable(entry)) goal = entry;
    return goal;
  }

  #isReachable(entry: Entry): boolean {
    return this.#assumed === undefined || entry.ancestor(this.#assumed.height) === this.#assumed;
  }

  /** Treats the entry as if its block had come before all others with as much work. */
  prefer(entry: Entry): void {
    if (isWorse(entry, this.tip)) return;
    entry.arrival = --this.#lastPreferredArrival;
    if (!entry.isInvalid && entry.chainTransactionCount > 0) this.#candidates.add(entry);
  }

  /** Marks the entry and all its descendants as invalid. */
  fail(entry: Entry): void {
    entry.isFailed = true;
    this.#propagateInvalid(entry, () => true);
  }

  /** Undoes `fail` for the entry, its ancestors and its descendants. Returns the entries that lost `isFailed`. */
  reconsider(entry: Entry): Entry[] {
    const revalidated = new Set<Entry>();
    for (let at: Entry | undefined = entry; at?.isInvalid; at = at.parent) if (at.isFailed) revalidated.add(at);
    for (const other of this.#entries.values()) {
      if (other.isFailed && other.height > entry.height && other.ancestor(entry.height) === entry)
        revalidated.add(other);
    }
    for (const other of revalidated) other.isFailed = false;
    const lowest = [...revalidated].reduce((low, other) => (other.height < low.height ? other : low), entry);
    this.#propagateInvalid(lowest, (other) => other.isFailed || (other.parent?.isInvalid ?? false));
    return [...revalidated];
  }

  /**
   * Forgets branches without blocks: those with less work than the tip, or all. Always keeps the best branch and that
   * of `kept`. Returns the forgotten entries.
   */
  forget(which: "weak" | "all", kept: Entry): Entry[] {
    const isKept = (at: Entry): boolean =>
      at.hasBlock ||
      at.childCount > 0 ||
      at === kept ||
      // The tip has no block if the node just started from a snapshot.
      this.isActive(at) ||
      at === this.#best ||
      (which === "weak" && !isWorse(at, this.tip));
    const forgotten: Entry[] = [];
    for (const leaf of [...this.#leaves]) {
      for (let at = leaf; !isKept(at); at = at.parent as Entry) {
        this.#remove(at);
        forgotten.push(at);
      }
    }
    return forgotten;
  }

  /** Determines the best header and the candidates anew from the ends of all branches. */
  rebuild(): void {
    this.#candidates.clear();
    this.#best = this.tip.isInvalid ? this.genesis : this.tip;
    for (const leaf of this.#leaves) {
      let at: Entry | undefined = leaf;
      while (at?.isInvalid) at = at.parent;
      if (at && at.work > this.#best.work) this.#best = at;
      while (at && at.chainTransactionCount === 0) at = at.parent;
      if (at && (this.tip.isInvalid || at === this.tip || !isWorse(at, this.tip))) this.#candidates.add(at);
    }
  }

  /** Sets `isInvalid` for all descendants of the entry, each once and parents first. */
  #propagateInvalid(root: Entry, isInvalid: (entry: Entry) => boolean): void {
    const seen = new Set<Entry>();
    for (const leaf of this.#leaves) {
      if (leaf.height < root.height || leaf.ancestor(root.height) !== root) continue;
      const branch: Entry[] = [];
      for (let at = leaf; !seen.has(at) && !at.isArchived; at = at.parent as Entry) {
        seen.add(at);
        branch.push(at);
        if (at === root) break;
      }
      for (const entry of branch.reverse()) entry.isInvalid = isInvalid(entry);
    }
    this.rebuild();
  }

  /** Marks a stored block, and the stored descendants that waited for it, as having all ancestors stored. */
  #link(first: Entry): void {
    for (const queue = [first]; queue.length > 0;) {
      const entry = queue.pop() as Entry;
      entry.chainTransactionCount = (entry.parent?.chainTransactionCount ?? 0) + entry.transactionCount;
      entry.arrival = ++this.#lastArrival;
      if (!entry.isInvalid && !isWorse(entry, this.tip)) this.#candidates.add(entry);
      const waiting = this.#blocksAwaitingParent.get(entry);
      this.#blocksAwaitingParent.delete(entry);
      for (const child of waiting?.reverse() ?? []) queue.push(child);
    }
  }

  #insert(entry: Entry): void {
    this.#entries.set(entry.key, entry);
    this.#leaves.add(entry);
    if (!entry.parent) return;
    this.#leaves.delete(entry.parent);
    entry.parent.childCount++;
  }

  #remove(leaf: Entry): void {
    this.#entries.delete(leaf.key);
    this.#leaves.delete(leaf);
    const parent = leaf.parent as Entry;
    if (--parent.childCount === 0) this.#leaves.add(parent);
  }
}

const isWorse = (a: Entry, b: Entry): boolean => a.work < b.work;
