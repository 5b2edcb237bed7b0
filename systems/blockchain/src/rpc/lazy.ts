/**
 * Long lists and texts in results. Their items are made only while the answer is written, so they neither block the
 * event loop nor are all in memory at once. The chain may move on meanwhile: a view must read nothing that changes.
 */

/** Lists up to this length, such as the inputs of most transactions, are built eagerly. */
const MAX_EAGER_ITEMS = 2;

export class LazyCollection {
  /** Whether the items are pairs of a name and a value, which make an object. */
  readonly isObject: boolean;
  readonly items: () => Iterable<unknown>;

  constructor(items: () => Iterable<unknown>, isObject = false) {
    this.items = items;
    this.isObject = isObject;
  }

  toJSON(): unknown {
    return this.isObject ? Object.fromEntries(this.items() as Iterable<[string, unknown]>) : [...this.items()];
  }
}

/** A text that is made in pieces. None may end within a surrogate pair. */
export class LazyText {
  readonly pieces: () => Iterable<string>;

  constructor(pieces: () => Iterable<string>) {
    this.pieces = pieces;
  }

  toJSON(): string {
    return [...this.pieces()].join("");
  }
}

function* mapped<T>(items: readonly T[], view: (item: T, index: number) => unknown): Iterable<unknown> {
  for (const [index, item] of items.entries()) yield view(item, index);
}

export const lazyList = <T>(
  items: readonly T[],
  view: (item: T, index: number) => unknown,
): LazyCollection | unknown[] =>
  items.length <= MAX_EAGER_ITEMS ? items.map(view) : new LazyCollection(() => mapped(items, view));

export const lazyObject = <T>(items: readonly T[], entry: (item: T) => readonly [string, unknown]): object =>
  items.length <= MAX_EAGER_ITEMS
    ? Object.fromEntries(items.map(entry))
    : new LazyCollection(() => mapped(items, entry), true);
