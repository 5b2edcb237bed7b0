/**
 * Lua's table. The items at 1, 2, 3 ... are in an array, all others in a map whose entries are linked in insertion
 * order. Removed entries stay linked until `#compact`, so that a program can remove entries while iterating by `next`.
 */
import { LuaError, type Value } from "./values.ts";

interface Entry {
  readonly key: Value;
  value: Value;
  next: Entry | undefined;
  /** Whether the key has joined the array since. Its place among the entries then means nothing to `next`. */
  isMoved: boolean;
}

/** Up to this many removed entries are never cleaned up. */
const MIN_COMPACTION_SIZE = 16;

export class LuaTable {
  readonly type: string = "table";
  metatable: LuaTable | undefined;
  /** Whether `set` refuses every change. */
  isReadonly = false;
  readonly #array: Value[];
  #entries: Map<Value, Entry> | undefined;
  #first: Entry | undefined;
  #last: Entry | undefined;
  #removed = 0;

  /** The table takes over `items`, which must not end with nil. */
  constructor(items: Value[] = []) {
    this.#array = items;
  }

  static of(items: Iterable<Value>): LuaTable {
    const table = new LuaTable([...items]);
    table.#trim();
    return table;
  }

  static from(fields: Readonly<Record<string, Value>>): LuaTable {
    const table = new LuaTable();
    for (const key in fields) table.set(key, fields[key]);
    return table;
  }

  get(key: Value): Value {
    if (typeof key === "number" && key > 0 && key <= this.#array.length) {
      const item = this.#array[key - 1];
      if (item !== undefined || Number.isInteger(key)) return item;
    }
    return this.#entries?.get(key)?.value;
  }

  set(key: Value, value: Value): void {
    if (this.isReadonly) throw new LuaError("Attempt to modify a readonly table");
    if (key === undefined) throw new LuaError("table index is nil");
    if (typeof key === "number" && Number.isInteger(key) && key > 0 && key <= this.#array.length + 1) {
      this.#setItem(key, value);
      return;
    }
    if (Number.isNaN(key)) throw new LuaError("table index is NaN");
    this.#setEntry(key, value);
  }

  /** Sets the items of a constructor such as `{1, nil, 3}`, whose length may reach beyond a nil. */
  setItems(items: readonly Value[]): void {
    if (items.length === 0) return;
    const length = lengthOf(items);
    // A placeholder keeps the items after a nil in the array.
    for (let i = 0; i < items.length; i++) this.set(i + 1, i < length ? (items[i] ?? false) : items[i]);
    for (let i = 0; i < length; i++) this.#array[i] = items[i];
  }

  /** The table's length in Lua's sense: the last item before a nil. */
  get length(): number {
    return this.#array.length;
  }

  /** Whether the table has never had anything but `items`. */
  get isList(): boolean {
    return this.#entries === undefined;
  }

  /** The items from 1 to `length`. */
  get items(): readonly Value[] {
    return this.#array;
  }

  /** The key and value after `key`, or the first ones if `key` is nil. Undefined at the end. */
  next(key: Value): readonly [Value, Value] | undefined {
    const isInArray = typeof key === "number" && Number.isInteger(key) && key > 0 && key <= this.#array.length;
    let at = key === undefined ? 0 : isInArray ? key : -1;
    if (at >= 0) {
      for (; at < this.#array.length; at++) if (this.#array[at] !== undefined) return [at + 1, this.#array[at]];
      return nextOf(this.#first);
    }
    const entry = this.#entries?.get(key);
    // The key belonged to the last item of the array, which was removed.
    if ((!entry || entry.isMoved) && typeof key === "number" && Number.isInteger(key)) return nextOf(this.#first);
    if (!entry) throw new LuaError("invalid key to 'next'");
    return nextOf(entry.next);
  }

  /** Removes the item and shifts the ones after it down. */
  removeAt(position: number): Value {
    const [item] = this.#array.splice(position - 1, 1);
    this.#trim();
    return item;
  }

  /** Inserts the item and shifts the ones from `position` on up. */
  insertAt(position: number, value: Value): void {
    this.#array.splice(position - 1, 0, value);
    this.#trim();
    this.#moveToArray();
  }

  sort(compare: (a: Value, b: Value) => number): void {
    // JavaScript would move undefined to the end without comparing it.
    const sorted = this.#array.map((item) => item ?? null).sort((a, b) => compare(a ?? undefined, b ?? undefined));
    for (let i = 0; i < sorted.length; i++) this.#array[i] = sorted[i] ?? undefined;
    this.#trim();
  }

  #setItem(key: number, value: Value): void {
    if (key <= this.#array.length) {
      this.#array[key - 1] = value;
      if (value === undefined) this.#trim();
      return;
    }
    // The key may already be in the map, if it was set before the items below it.
    if (value === undefined || this.#entries) this.#setEntry(key, undefined);
    if (value === undefined) return;
    this.#array.push(value);
    this.#moveToArray();
  }

  #trim(): void {
    while (this.#array.length > 0 && this.#array.at(-1) === undefined) this.#array.pop();
  }

  /** Moves entries that now follow the array from the map into the array. */
  #moveToArray(): void {
    if (!this.#entries) return;
    const ofLastItem = this.#entries.get(this.#array.length);
    if (ofLastItem) ofLastItem.isMoved = true;
    for (let next = this.#entries.get(this.#array.length + 1); next?.value !== undefined;) {
      this.#array.push(next.value);
      next.value = undefined;
      next.isMoved = true;
      this.#removed++;
      next = this.#entries.get(this.#array.length + 1);
    }
  }

  #setEntry(key: Value, value: Value): void {
    const old = this.#entries?.get(key);
    if (old) {
      if ((old.value === undefined) !== (value === undefined)) this.#removed += value === undefined ? 1 : -1;
      old.value = value;
      if (value !== undefined) old.isMoved = false;
      return;
    }
    if (value === undefined) return;
    if (this.#removed > MIN_COMPACTION_SIZE && this.#removed * 2 > (this.#entries?.size ?? 0)) this.#compact();
    this.#append(key, value);
  }

  #append(key: Value, value: Value): void {
    const entry: Entry = { key, value, next: undefined, isMoved: false };
    this.#entries ??= new Map();
    this.#entries.set(entry.key, entry);
    if (this.#last) this.#last.next = entry;
    else this.#first = entry;
    this.#last = entry;
  }

  #compact(): void {
    const kept = [...(this.#entries?.values() ?? [])].filter(({ value }) => value !== undefined);
    this.#entries = new Map();
    this.#first = undefined;
    this.#last = undefined;
    this.#removed = 0;
    for (const { key, value } of kept) this.#append(key, value);
  }
}

/** As Lua 5.1's `luaH_getn`: all items, unless the last is nil. Then a binary search finds an item before a nil. */
function lengthOf(items: readonly Value[]): number {
  if (items.at(-1) !== undefined) return items.length;
  let [low, high] = [0, items.length];
  while (high - low > 1) {
    const middle = (low + high) >>> 1;
    if (items[middle - 1] === undefined) high = middle;
    else low = middle;
  }
  return low;
}

function nextOf(from: Entry | undefined): readonly [Value, Value] | undefined {
  for (let entry = from; entry; entry = entry.next) if (entry.value !== undefined) return [entry.key, entry.value];
  return undefined;
}

/** A value that can only be compared, such as cjson.null. */
export class LightUserdata extends LuaTable {
  override readonly type = "userdata";
  override isReadonly = true;
}
