/**
 * Samples keys from the whole keyspace as candidates for eviction. A B-tree can't give a random key: random bytes
 * mostly lead to the few keys behind large gaps. A single cursor over all keys won't do either, since adjacent keys are
 * alike: in a long run of hot keys, it would have to evict some of them.
 *
 * So the keys are divided into segments of about equal size, each with its own cursor, and `draw` returns the next few
 * keys of a random segment. The boundaries are keys picked at random: at first in a scan of all keys (`survey`), later
 * among new keys. A segment that turns out too large is split, and one that is too small is merged with its neighbour.
 */
import { firstIndex } from "../../store/collections/runs.ts";
import { DATABASES } from "../../store/databases/directory.ts";
import type { LayeredKeyspace } from "../../store/keyspaces/layered-keyspace.ts";
import { REMOVED } from "../../store/memtable/layer.ts";
import { randomBelow } from "../cursors.ts";

/** One character for the database, then the key. So positions sort by database, then by key. */
export type Position = string;

export const positionOf = (database: number, key: Uint8Array): Position =>
  String.fromCharCode(database) + (key as Buffer).toString("latin1");

export interface FoundKey {
  readonly database: number;
  readonly key: Buffer;
}

export const keyAt = (position: Position): FoundKey => ({
  database: position.charCodeAt(0),
  key: Buffer.from(position.slice(1), "latin1"),
});

/** Tombstones count as rows, so that a scan never has to skip an unbounded number of them. */
interface FoundRow extends FoundKey {
  readonly isRemoved: boolean;
}

interface Segment {
  readonly start: Position;
  /** The segment's cursor. */
  next: Position;
  /** The number of rows between `start` and the cursor. */
  passed: number;
}

const FIRST: Position = "\0";
const DRAW_ROWS = 32;
const TARGET_SEGMENTS = 1024;
const MAX_SEGMENTS = 4 * TARGET_SEGMENTS;
const MIN_SEGMENT_ROWS = 2 * DRAW_ROWS;

export class KeySampler {
  readonly #space: Pick<LayeredKeyspace, "rowsOf" | "hasDatabases">;
  #segments: Segment[] = [];
  #segmentRows = MIN_SEGMENT_ROWS;
  /** The cursor of the initial scan; undefined once that has ended. */
  #surveyCursor: Position | undefined;

  constructor(space: Pick<LayeredKeyspace, "rowsOf" | "hasDatabases">) {
    this.#space = space;
    this.restart();
  }

  get isSurveying(): boolean {
    return this.#surveyCursor !== undefined;
  }

  /** Sizes the segments for about this many keys. */
  expect(keys: number): void {
    this.#segmentRows = Math.max(MIN_SEGMENT_ROWS, keys / TARGET_SEGMENTS);
  }

  /** Call this when all keys were replaced. */
  restart(): void {
    this.#segments = [{ start: FIRST, next: FIRST, passed: 0 }];
    this.#surveyCursor = FIRST;
  }

  /** Continues the initial scan for up to `limit` rows. */
  survey(limit: number): void {
    if (this.#surveyCursor === undefined) return;
    const [rows, next] = this.#scan(this.#surveyCursor, undefined, limit);
    for (const { database, key } of rows) this.added(database, key);
    this.#surveyCursor = next;
  }

  /** Call this for each new key. */
  added(database: number, key: Uint8Array): void {
    if (Math.random() * this.#segmentRows < 1) this.#splitAt(positionOf(database, key));
  }

  /** A few neighbouring keys, or none. */
  draw(): readonly FoundKey[] {
    const index = randomBelow(this.#segments.length);
    const segment = this.#segments[index] as Segment;
    const [rows, next] = this.#scan(segment.next, this.#segments[index + 1]?.start, DRAW_ROWS);
    const passed = segment.passed + rows.length;
    const continues = next !== undefined && passed < 2 * this.#segmentRows;
    Object.assign(segment, continues ? { next, passed } : { next: segment.start, passed: 0 });
    if (next !== undefined && !continues) this.#splitAt(next);
    if (next === undefined && passed < this.#segmentRows / 2) this.#segments.splice(Math.max(1, index), 1);
    return rows.filter(({ isRemoved }) => !isRemoved);
  }

  /** The first keys, if there are any. */
  first(limit: number): readonly FoundKey[] {
    return this.#scan(FIRST, undefined, limit, false)[0];
  }

  #splitAt(start: Position): void {
    const segments = this.#segments;
    if (segments.length >= MAX_SEGMENTS) segments.splice(1 + randomBelow(segments.length - 1), 1);
    const index = firstIndex(segments.length, (i) => (segments[i] as Segment).start >= start);
    if (segments[index]?.start !== start) segments.splice(index, 0, { start, next: start, passed: 0 });
  }

  /** Up to `limit` rows before `end`, and the position of the next one if there are more. */
  #scan(from: Position, end: Position | undefined, limit: number, withRemoved = true): [FoundRow[], Position?] {
    const rows: FoundRow[] = [];
    if (end !== undefined && from >= end) return [rows];
    const [first, last] = [keyAt(from), end === undefined ? undefined : keyAt(end)];
    const lastDatabase = Math.min(last?.database ?? DATABASES, this.#space.hasDatabases ? DATABASES - 1 : 0);
    for (let database = first.database; database <= lastDatabase; database++) {
      const query = {
        ...(database === first.database && { start: first.key }),
        ...(database === last?.database && { end: last.key, includeEnd: false }),
      };
      for (const { key, stored } of this.#space.rowsOf(database).rows({ ...query, keysOnly: true, withRemoved })) {
        if (rows.length === limit) return [rows, positionOf(database, key)];
        rows.push({ database, key, isRemoved: stored === REMOVED });
      }
    }
    return [rows];
  }
}
