/** An item and where it is in the heap. */
interface Slot<T> {
  readonly item: T;
  place: number;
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

  add(item: T): void {
    const slot = { item, place: this.#slots.length };
    this.#byItem.set(item, slot);
    this.#put(slot.place, slot, this.#rankOf(item));
    this.#settle(slot.place);
  }

  remove(item: T): void {
    const slot = this.#byItem.get(item);
    if (!slot) return;
    this.#byItem.delete(item);
    const [last, rank] = [this.#slots.pop() as Slot<T>, this.#ranks.pop() as number];
    if (last === slot) return;
    this.#put(slot.place, last, rank);
    this.#settle(slot.place);
  }

  /** Call this when the item's rank may have changed. */
  update(item: T): void {
    const slot = this.#byItem.get(item);
    if (!slot) return;
    this.#ranks[slot.place] = this.#rankOf(item);
    this.#settle(slot.place);
  }

  /** Yields the items in order of rank, as they were at the first step. */
  *inOrder(): Generator<T> {
    const [slots, ranks] = [this.#slots.slice(), this.#ranks.slice()];
    const itemAt = (place: number): T => (slots[place] as Slot<T>).item;
    const next = new IndexedHeap<number>(
      (place) => ranks[place] as number,
      (a, b) => this.#winsTie(itemAt(a), itemAt(b)),
    );
    if (slots.length > 0) next.add(0);
    for (let place = next.first; place !== undefined; place = next.first) {
      next.remove(place);
      yield itemAt(place);
      for (const child of [2 * place + 1, 2 * place + 2]) if (child < slots.length) next.add(child);
    }
  }

  #settle(from: number): void {
    let place = from;
    while (place > 0 && this.#isBefore(place, (place - 1) >> 1)) place = this.#swap(place, (place - 1) >> 1);
    for (let left = 2 * place + 1; left < this.#slots.length; left = 2 * place + 1) {
      const below = left + 1 < this.#slots.length && this.#isBefore(left + 1, left) ? left + 1 : left;
      if (!this.#isBefore(below, place)) return;
      place = this.#swap(place, below);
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

  #put(place: number, slot: Slot<T>, rank: number): void {
    this.#slots[place] = slot;
    this.#ranks[place] = rank;
    slot.place = place;
  }
}
