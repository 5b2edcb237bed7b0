/** An item of `IndexedHeap`, with its current index. */
interface Slot<T> {
  readonly item: T;
  index: number;
}

/**
 * A binary heap that knows where its items are. So an item whose rank changed can be moved, and the heap can be read in
 * order of rank without destroying it. With n items, a change takes log n steps. The k-th item in order takes log k
 * steps.
 *
 * The ranks are kept in an array of their own: a full block removes ten thousand items at once, and fetching each
 * compared item from memory would take most of that time.
 */
export class IndexedHeap<T> {
  readonly #slots: Slot<T>[] = [];
  readonly #ranks: number[] = [];
  readonly #byItem = new Map<T, Slot<T>>();
  readonly #rankOf: (item: T) => number;
  readonly #winsTie: (a: T, b: T) => boolean;

  /** The highest rank comes first. */
  constructor(rankOf: (item: T) => number, winsTie: (a: T, b: T) => boolean = () => false) {
    this.#rankOf = rankOf;
    this.#winsTie = winsTie;
  }

  get size(): number {
    return this.#slots.length;
  }

  get first(): T | undefined {
    return this.#slots[0]?.item;
  }

  has(item: T): boolean {
    return this.#byItem.has(item);
  }

  add(item: T): void {
    const slot = { item, index: this.#slots.length };
    this.#byItem.set(item, slot);
    this.#put(slot.index, slot, this.#rankOf(item));
    this.#sift(slot.index);
  }

  remove(item: T): void {
    const slot = this.#byItem.get(item);
    if (!slot) return;
    this.#byItem.delete(item);
    const [last, rank] = [this.#slots.pop() as Slot<T>, this.#ranks.pop() as number];
    if (last === slot) return;
    this.#put(slot.index, last, rank);
    this.#sift(slot.index);
  }

  /** Call this when the item's rank may have changed. */
  update(item: T): void {
    const slot = this.#byItem.get(item);
    if (!slot) return;
    this.#ranks[slot.index] = this.#rankOf(item);
    this.#sift(slot.index);
  }

  /** Yields the items in order of rank, as they were at the first step. */
  *inOrder(): Generator<T> {
    const [slots, ranks] = [this.#slots.slice(), this.#ranks.slice()];
    const itemAt = (index: number): T => (slots[index] as Slot<T>).item;
    const next = new IndexedHeap<number>(
      (index) => ranks[index] as number,
      (a, b) => this.#winsTie(itemAt(a), itemAt(b)),
    );
    if (slots.length > 0) next.add(0);
    for (let index = next.first; index !== undefined; index = next.first) {
      next.remove(index);
      yield itemAt(index);
      for (const child of [2 * index + 1, 2 * index + 2]) if (child < slots.length) next.add(child);
    }
  }

  #sift(from: number): void {
    let index = from;
    while (index > 0 && this.#isBefore(index, (index - 1) >> 1)) index = this.#swap(index, (index - 1) >> 1);
    for (let left = 2 * index + 1; left < this.#slots.length; left = 2 * index + 1) {
      const below = left + 1 < this.#slots.length && this.#isBefore(left + 1, left) ? left + 1 : left;
      if (!this.#isBefore(below, index)) return;
      index = this.#swap(index, below);
    }
  }

  #isBefore(a: number, b: number): boolean {
    const difference = (this.#ranks[a] as number) - (this.#ranks[b] as number);
    return difference === 0 ? this.#winsTie(this.#slots[a]!.item, this.#slots[b]!.item) : difference > 0;
  }

  /** Returns `to`. */
  #swap(from: number, to: number): number {
    const slot = this.#slots[from] as Slot<T>;
    const rank = this.#ranks[from] as number;
    this.#put(from, this.#slots[to] as Slot<T>, this.#ranks[to] as number);
    this.#put(to, slot, rank);
    return to;
  }

  #put(index: number, slot: Slot<T>, rank: number): void {
    this.#slots[index] = slot;
    this.#ranks[index] = rank;
    slot.index = index;
  }
}
