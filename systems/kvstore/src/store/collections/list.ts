/**
 * The storage of a Redis list. A few short items are packed into the key's row; a longer list is a B+ tree
 * (sequence.ts).
 */
import type { Keyspace, ReadableKeyspace } from "../keyspace.ts";
import { headAt, headIn, isPacked, putHead, type SpreadHead } from "./head.ts";
import { countIn, endOf, itemAt, itemsIn, spliced, startOf } from "./runs.ts";
import { Sequence } from "./sequence.ts";
import { rootBytes, rootIn, SequenceReader } from "./sequence-reader.ts";
import { newSpread, Spread, SpreadReader } from "./spread.ts";

/** Clients cannot see where packing ends. At this size, rewriting the row costs as much as changing a sequence. */
const MAX_PACKED_BYTES = 2048;
const NOTHING = Buffer.alloc(0);

export interface ReadableItems {
  readonly size: number;
  /** The item at this index, which must exist. Later changes do not affect it. */
  at(index: number): Buffer;
  /** Items from an index to the end or, in reverse, to the start. Finish the walk before you change anything. */
  from(index: number, isReverse?: boolean): Iterable<Buffer>;
}

class PackedItems implements ReadableItems {
  readonly #run: Buffer;

  constructor(run: Buffer) {
    this.#run = run;
  }

  get size(): number {
    return countIn(this.#run);
  }

  at(index: number): Buffer {
    return itemAt(this.#run, startOf(this.#run, index));
  }

  *from(index: number, isReverse = false): Generator<Buffer> {
    const run = this.#run;
    if (isReverse) yield* itemsIn(run.subarray(0, startOf(run, index + 1))).reverse();
    else for (let at = startOf(run, index); at < run.length; at = endOf(run, at)) yield itemAt(run, at);
  }
}

export function readList(space: ReadableKeyspace, key: Uint8Array): ReadableItems {
  const head = headAt(space, key, "list") ?? { run: NOTHING };
  return isPacked(head)
    ? new PackedItems(head.run)
    : new SequenceReader(new SpreadReader(space.parts, head.id), rootIn(head.facts), head.size);
}

/** The items of a key, for changes. Nothing is stored until `save`. */
export class List implements ReadableItems {
  readonly #space: Keyspace;
  readonly #key: Uint8Array;
  #before: Buffer | undefined;
  readonly #head: SpreadHead | undefined;
  #packed: Buffer = NOTHING;
  #spread: { readonly id: number; readonly sequence: Sequence } | undefined;

  constructor(space: Keyspace, key: Uint8Array) {
    this.#space = space;
    this.#key = key;
    this.#before = space.get(key);
    const head = headIn(this.#before, "list") ?? { run: NOTHING };
    if (isPacked(head)) this.#packed = head.run;
    else {
      this.#head = head;
      const sequence = new Sequence(new Spread(space.parts, head.id), rootIn(head.facts), head.size, false);
      this.#spread = { id: head.id, sequence };
    }
  }

  get size(): number {
    return this.#spread?.sequence.size ?? countIn(this.#packed);
  }

  at(index: number): Buffer {
    return this.#items.at(index);
  }

  from(index: number, isReverse = false): Iterable<Buffer> {
    return this.#items.from(index, isReverse);
  }

  get #items(): ReadableItems {
    return this.#spread?.sequence ?? new PackedItems(this.#packed);
  }

  insert(index: number, items: readonly Buffer[]): void {
    if (this.#spread) this.#spread.sequence.insert(index, items);
    else this.#repack(index, 0, items);
  }

  replace(index: number, item: Buffer): void {
    if (this.#spread) this.#spread.sequence.replace(index, item);
    else this.#repack(index, 1, [item]);
  }

  remove(index: number, count = 1): void {
    if (this.#spread) this.#spread.sequence.remove(index, count);
    else this.#repack(index, count, []);
  }

  save(): void {
    putHead(this.#space, this.#key, "list", this.#headNow(), this.#before);
    // The list may be changed and saved again.
    this.#before = undefined;
  }

  #headNow(): Parameters<typeof putHead>[3] {
    if (!this.#spread) return this.#packed.length > 0 ? { run: this.#packed } : undefined;
    const { id, sequence } = this.#spread;
    if (sequence.size === 0) return undefined;
    return { id, size: sequence.size, changes: (this.#head?.changes ?? 0) + 1, facts: rootBytes(sequence.root) };
  }

  #repack(index: number, removed: number, items: readonly Buffer[]): void {
    const from = startOf(this.#packed, index);
    const to = from + startOf(this.#packed.subarray(from), removed);
    this.#packed = spliced(this.#packed, from, to, items);
    if (this.#packed.length <= MAX_PACKED_BYTES || items.length === 0) return;
    const spread = newSpread(this.#space.parts);
    const sequence = new Sequence(spread, undefined, 0, false);
    sequence.insert(0, itemsIn(this.#packed));
    this.#spread = { id: spread.id, sequence };
    this.#packed = NOTHING;
  }
}
