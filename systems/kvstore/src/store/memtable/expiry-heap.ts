/**
 * Finds the changed keys that expire first, ordered by expiry, then key. New entries go into a heap. Those that a scan
 * has reached move to a sorted list, so that the next scan can begin anywhere among them. When a key changes, its older
 * entry stays until a scan reaches it, or until more than half of all entries are outdated.
 */
export interface HeapEntry {
  /** The key as text; sorts as the key's bytes do. */
  readonly id: string;
  readonly expiresAt: number;
}

/** A heap of up to this size is never compacted. */
const MIN_COMPACTION_SIZE = 64;

export class ExpiryHeap {
  readonly #isCurrent: (entry: HeapEntry) => boolean;
  /** Invariant: none of these comes after an entry of the heap. */
  #sorted: HeapEntry[] = [];
  #heap: HeapEntry[] = [];

  /** `isCurrent` returns whether the key still has that expiry. If it gets it back later, add it again. */
  constructor(isCurrent: (id: string, expiresAt: number) => boolean) {
    this.#isCurrent = ({ id, expiresAt }) => isCurrent(id, expiresAt);
  }

  /** All entries, including outdated ones. */
  get size(): number {
    return this.#sorted.length + this.#heap.length;
  }

  /** `currentCount`: how many keys have an expiry now. */
  add(entry: HeapEntry, currentCount: number): void {
    if (this.size > MIN_COMPACTION_SIZE && this.size > 2 * currentCount) this.#compact();
    const sorted = this.#sorted;
    while (sorted.length > 0 && compare(sorted.at(-1) as HeapEntry, entry) > 0)
      push(this.#heap, sorted.pop() as HeapEntry);
    push(this.#heap, entry);
  }

  /**
   * The keys after `after` that expire before `time`, the earliest first, and those with equal expiry in byte order of
   * their keys. The cost depends on how many are taken, and not on how many earlier scans have taken.
   */
  *before(time: number, after?: HeapEntry): Generator<HeapEntry> {
    for (let entry = this.#firstAfter(after); entry && entry.expiresAt < time; entry = this.#firstAfter(entry))
      yield entry;
  }

  /** Drops the outdated entries that it passes. */
  #firstAfter(after: HeapEntry | undefined): HeapEntry | undefined {
    const sorted = this.#sorted;
    const start = after ? countUpTo(sorted, after) : 0;
    let end = start;
    while (end < sorted.length && !this.#isCurrent(sorted[end] as HeapEntry)) end++;
    if (end > start) sorted.splice(start, end - start);
    if (start < sorted.length) return sorted[start];
    for (let entry = pop(this.#heap); entry; entry = pop(this.#heap)) {
      if (!this.#isCurrent(entry)) continue;
      sorted.push(entry);
      if (!after || compare(entry, after) > 0) return entry;
    }
    return undefined;
  }

  #compact(): void {
    // A sorted list is a valid heap.
    this.#heap = this.#heap.filter(this.#isCurrent).sort(compare);
    this.#sorted = this.#sorted.filter(this.#isCurrent);
  }
}

function compare(a: HeapEntry, b: HeapEntry): number {
  if (a.expiresAt !== b.expiresAt) return a.expiresAt - b.expiresAt;
  return a.id < b.id ? -1 : a.id > b.id ? 1 : 0;
}

/** How many of the sorted entries don't come after `entry`. */
function countUpTo(sorted: readonly HeapEntry[], entry: HeapEntry): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compare(sorted[middle] as HeapEntry, entry) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

function push(heap: HeapEntry[], entry: HeapEntry): void {
  let at = heap.length;
  while (at > 0) {
    const above = (at - 1) >> 1;
    const parent = heap[above] as HeapEntry;
    if (compare(parent, entry) <= 0) break;
    heap[at] = parent;
    at = above;
  }
  heap[at] = entry;
}

function pop(heap: HeapEntry[]): HeapEntry | undefined {
  const first = heap[0];
  const last = heap.pop();
  if (!last || heap.length === 0) return first;
  let at = 0;
  for (let child = 1; child < heap.length; child = 2 * at + 1) {
    if (child + 1 < heap.length && compare(heap[child + 1] as HeapEntry, heap[child] as HeapEntry) < 0) child++;
    if (compare(last, heap[child] as HeapEntry) <= 0) break;
    heap[at] = heap[child] as HeapEntry;
    at = child;
  }
  heap[at] = last;
  return first;
}
