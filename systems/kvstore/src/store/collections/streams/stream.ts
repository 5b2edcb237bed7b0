/**
 * The storage of a Redis stream: entries in order of their ids, each with fields and values. They are in rows of their
 * own (spread.ts), and the key's row holds the last id.
 */
import { setUint48, uint48At } from "../../bytes.ts";
import type { Keyspace, ReadableKeyspace } from "../../keyspace.ts";
import { headAt, isPacked, putHead, type SpreadHead } from "../head.ts";
import { itemsIn, runOf } from "../runs.ts";
import { newSpread, type Part, Spread, SpreadReader } from "../spread.ts";
import { ID_BYTES, type Id, idBytes, idIn, writeId } from "./ids.ts";

/** The table of entries; groups.ts defines those of groups. */
const ENTRIES = 0;

/** Redis stores entries in blocks of this many, and removes only whole blocks when a little more may remain. */
export const BLOCK = 100;

export interface StreamEntry {
  readonly id: Id;
  /** Fields and values in turn. */
  readonly fields: readonly Buffer[];
}

export interface StreamFacts {
  readonly lastId: Id;
  readonly maxDeletedId: Id;
  /** How many entries were ever added. */
  readonly added: number;
  /**
   * No entry has a lower id. A walk from the start begins here, so that it need not pass all recently trimmed entries.
   */
  readonly firstId: Id;
}

export interface StreamSpan {
  readonly start?: Id;
  readonly end?: Id;
  readonly limit?: number;
  readonly isReverse?: boolean;
}

export class StreamReader {
  readonly size: number;
  readonly facts: StreamFacts;
  readonly spread: SpreadReader;
  #oldest: Id | undefined;

  constructor(spread: SpreadReader, size: number, facts: StreamFacts) {
    this.spread = spread;
    this.size = size;
    this.facts = facts;
  }

  get(id: Id): StreamEntry | undefined {
    const value = this.spread.get(ENTRIES, idBytes(id));
    return value && { id, fields: itemsIn(value) };
  }

  /** The id of the first entry; 0 if there is none. */
  get oldest(): Id {
    this.#oldest ??= [...this.range({ limit: 1 })][0]?.id ?? 0n;
    return this.#oldest;
  }

  /** Finish the walk before you change anything. */
  *range({ start, end, ...query }: StreamSpan = {}): Generator<StreamEntry> {
    const from = start !== undefined && start > this.facts.firstId ? start : this.facts.firstId;
    if (end !== undefined && from > end) return;
    const bounds = {
      start: idBytes(from),
      ...(end !== undefined && { end: idBytes(end) }),
    };
    for (const part of this.spread.range(ENTRIES, { ...query, ...bounds })) yield entryOf(part);
  }
}

const entryOf = ({ key, value }: Part): StreamEntry => ({ id: idIn(key), fields: itemsIn(value) });

export const EMPTY_FACTS: StreamFacts = { lastId: 0n, maxDeletedId: 0n, added: 0, firstId: 0n };

const factsIn = (bytes: Buffer): StreamFacts => ({
  lastId: idIn(bytes, 0),
  maxDeletedId: idIn(bytes, ID_BYTES),
  added: uint48At(bytes, 2 * ID_BYTES),
  firstId: idIn(bytes, 2 * ID_BYTES + 6),
});

/** XSETID can set any count. Higher ones are stored as this. */
const MAX_ADDED = 2 ** 48 - 1;

function factsBytes({ lastId, maxDeletedId, added, firstId }: StreamFacts): Buffer {
  const bytes = Buffer.allocUnsafe(3 * ID_BYTES + 6);
  writeId(bytes, lastId, 0);
  writeId(bytes, maxDeletedId, ID_BYTES);
  setUint48(bytes, Math.min(added, MAX_ADDED), 2 * ID_BYTES);
  writeId(bytes, firstId, 2 * ID_BYTES + 6);
  return bytes;
}

const spreadHeadAt = (space: ReadableKeyspace, key: Uint8Array): SpreadHead | undefined => {
  const head = headAt(space, key, "stream");
  return head && !isPacked(head) ? head : undefined;
};

export function readStream(space: ReadableKeyspace, key: Uint8Array): StreamReader | undefined {
  const head = spreadHeadAt(space, key);
  return head && new StreamReader(new SpreadReader(space.parts, head.id), head.size, factsIn(head.facts));
}

/** A stream for changes. The head is stored by `save`. An empty stream remains, with its groups and its last id. */
export class Stream {
  readonly spread: Spread;
  size: number;
  facts: StreamFacts;
  readonly #space: Keyspace;
  readonly #key: Uint8Array;
  readonly #changes: number;

  private constructor(space: Keyspace, key: Uint8Array, head: SpreadHead | undefined) {
    this.#space = space;
    this.#key = key;
    this.spread = head ? new Spread(space.parts, head.id) : newSpread(space.parts);
    this.size = head?.size ?? 0;
    this.#changes = head?.changes ?? 0;
    this.facts = head ? factsIn(head.facts) : EMPTY_FACTS;
  }

  static at(space: Keyspace, key: Uint8Array): Stream | undefined {
    const head = spreadHeadAt(space, key);
    return head && new Stream(space, key, head);
  }

  static make(space: Keyspace, key: Uint8Array): Stream {
    return new Stream(space, key, undefined);
  }

  get reader(): StreamReader {
    return new StreamReader(this.spread, this.size, this.facts);
  }

  append(id: Id, fields: readonly Buffer[]): void {
    this.spread.put(ENTRIES, idBytes(id), runOf(fields));
    this.size++;
    const { maxDeletedId, added, firstId } = this.facts;
    this.facts = { lastId: id, maxDeletedId, added: added + 1, firstId };
  }

  /** Returns whether the entry existed. */
  remove(id: Id): boolean {
    const key = idBytes(id);
    if (!this.spread.get(ENTRIES, key)) return false;
    this.spread.remove(ENTRIES, key);
    this.size--;
    if (id > this.facts.maxDeletedId) this.facts = { ...this.facts, maxDeletedId: id };
    return true;
  }

  /**
   * Removes the oldest entries until `length` are left, or all below `minId`, but at most `limit`. Returns how many.
   */
  trim({ length, minId, limit = Number.POSITIVE_INFINITY, isLoose }: Trimming): number {
    const max = Math.min(limit, length === undefined ? this.size : this.size - length);
    const surplus = isLoose && length !== undefined ? this.#inBlocks(max) : max;
    if (surplus <= 0 || (minId !== undefined && minId <= this.facts.firstId)) return 0;
    const span = { start: idBytes(this.facts.firstId), ...(minId !== undefined && { end: idBytes(minId - 1n) }) };
    const old = [...this.spread.range(ENTRIES, { ...span, limit: surplus, keysOnly: true })];
    for (const { key } of old) this.spread.remove(ENTRIES, key);
    this.size -= old.length;
    const last = old.at(-1);
    if (last) this.facts = { ...this.facts, firstId: idIn(last.key) + 1n };
    return old.length;
  }

  /**
   * How many of the oldest entries form whole blocks, up to `max`. So only one trimming in a hundred has anything to
   * do.
   */
  #inBlocks(max: number): number {
    if (max >= this.size) return this.size;
    const first = BLOCK - ((this.facts.added - this.size) % BLOCK);
    return max < first ? 0 : max - ((max - first) % BLOCK);
  }

  save(): void {
    const { id } = this.spread;
    const head = { id, size: this.size, changes: this.#changes + 1, facts: factsBytes(this.facts) };
    putHead(this.#space, this.#key, "stream", head);
  }
}

/** Has either `length` or `minId`. */
export interface Trimming {
  readonly length?: number | undefined;
  readonly minId?: Id | undefined;
  readonly limit?: number | undefined;
  /** Whether a few more than `length` may remain. */
  readonly isLoose?: boolean;
}
