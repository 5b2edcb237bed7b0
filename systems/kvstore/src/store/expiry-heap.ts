/**
 * Finds the changed keys that expire first: a heap ordered by expiry, then key. When a key changes, its older entry
 * stays in the heap and is skipped when it is reached. Once more than half of the entries are outdated, all of these
 * are dropped.
 */
export interface HeapEntry {
  /** The key as text; sorts as the key's bytes do. */
  readonly id: string;
  readonly expiresAt: number;
}

/** A heap of up to this size is never compacted. */
const MIN_COMPACTION_SIZE = 64;

export class ExpiryHeap {
  readonly #isCurrent: (id: string, expiresAt: number) => boolean;
  #heap: HeapEntry[] = [];

  /** `isCurrent` returns whether the key still has that expiry. */
  constructor(isCurrent: (id: string, expiresAt: number) => boolean) {
    this.#isCurrent = isCurrent;
  }

  /** Entries in the heap, including outdated ones. */
  get size(): number {
    return this.#heap.length;
  }

  /** `currentCount`: how many keys have an expiry now. */
  add(entry: HeapEntry, currentCount: number): void {
    if (this.#heap.length > MIN_COMPACTION_SIZE && this.#heap.length > 2 * currentCount) this.#compact();
    const heap = this.#heap;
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

  /**
   * Keys that expire before `time`, the earliest first, and those with equal expiry in byte order of their keys. The
   * cost depends only on how many are taken.
   */
  *before(time: number): Generator<HeapEntry> {
    const heap = this.#heap;
    // In a heap no entry comes before its parent, so the next one is always among these. They are sorted so that the
    // next one is last.
    const frontier = heap.length > 0 ? [0] : [];
    let last: HeapEntry | undefined;
    for (let at = frontier.pop(); at !== undefined; at = frontier.pop()) {
      const entry = heap[at] as HeapEntry;
      if (entry.expiresAt >= time) return;
      if (!(last && compare(last, entry) === 0) && this.#isCurrent(entry.id, entry.expiresAt)) yield entry;
      last = entry;
      for (const child of [2 * at + 1, 2 * at + 2]) if (child < heap.length) insert(frontier, child, heap);
    }
  }

  #compact(): void {
    // A sorted list is a valid heap.
    this.#heap = this.#heap.filter(({ id, expiresAt }) => this.#isCurrent(id, expiresAt)).sort(compare);
  }
}

function compare(a: HeapEntry, b: HeapEntry): number {
  if (a.expiresAt !== b.expiresAt) return a.expiresAt - b.expiresAt;
  return a.id < b.id ? -1 : a.id > b.id ? 1 : 0;
}

/** Inserts so that `frontier` stays sorted, with the entry that comes first in last position. */
function insert(frontier: number[], child: number, heap: readonly HeapEntry[]): void {
  const entry = heap[child] as HeapEntry;
  let low = 0;
  let high = frontier.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compare(heap[frontier[middle] as number] as HeapEntry, entry) >= 0) low = middle + 1;
    else high = middle;
  }
  frontier.splice(low, 0, child);
}
