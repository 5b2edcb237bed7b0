/**
 * Compares the members of one collection with those of others, for intersections and differences. Large collections
 * are stored in the same order (members.ts), so two of a similar size are merged instead of searched.
 */
import type { Row } from "../keyspace.ts";
import { COMPARED_ROW_STEPS, ROW_STEPS } from "../layered-rows.ts";
import { expectSteps } from "../meter.ts";
import { hasChecksumOfName, type Member, memberOf, type ReadableMembers } from "./members.ts";
import { PREFIX_BYTES } from "./parts.ts";

/** Passing a row costs less than half of a lookup. */
const MAX_MERGED_RATIO = 2;
/** A collection of up to this size is read into a hash table, if there are enough lookups to pay for that. */
const MAX_TABLE_SIZE = 512;
const MIN_TABLE_LOOKUPS = 8;

/** Finds the members of a walk in another collection. `row` is missing for a packed member. */
interface Finder {
  /** What the whole walk will cost here, at least. */
  readonly steps: number;
  has(member: Member, row: Row | undefined): boolean;
  /** The value of the member that was found last. */
  value(): Buffer;
  close?(): void;
}

/**
 * The members of `walked` that all others have, each with the values that the others have for it. Unless the walk
 * `mayEndEarly`, its cost is announced, so that a long one moves to another thread before it begins (meter.ts).
 */
export const commonMembers = (walked: ReadableMembers, others: readonly ReadableMembers[], mayEndEarly: boolean) =>
  join(walked, others, true, mayEndEarly);

/** The members of `walked` that none of the others has. */
export const ownMembers = (walked: ReadableMembers, others: readonly ReadableMembers[]) =>
  join(walked, others, false, false);

/** Announces a walk of each collection, as for a union. */
export const expectWalks = (collections: readonly ReadableMembers[]): void =>
  expectSteps(collections.reduce((steps, { rows, size }) => steps + (rows ? size * ROW_STEPS : 0), 0));

/** `valueAt` takes an index of `others`, and is valid until the walk goes on. */
type Joined = readonly [...Member, valueAt: (index: number) => Buffer];

function* join(
  walked: ReadableMembers,
  others: readonly ReadableMembers[],
  isInOthers: boolean,
  mayEndEarly: boolean,
): Generator<Joined> {
  const finders = others.map((other) => finderIn(other, walked));
  const valueAt = (index: number): Buffer => (finders[index] as Finder).value();
  const isWanted = (member: Member, row?: Row): boolean => {
    for (const finder of finders) if (finder.has(member, row) !== isInOthers) return false;
    return true;
  };
  if (!mayEndEarly) expectSteps(walked.size * ROW_STEPS + (finders[0]?.steps ?? 0));
  try {
    if (walked.rows)
      for (const row of walked.rows()) {
        const member = memberOf(row);
        if (isWanted(member, row)) yield [member[0], member[1], valueAt];
      }
    else for (const member of walked.all()) if (isWanted(member)) yield [member[0], member[1], valueAt];
  } finally {
    for (const finder of finders) finder.close?.();
  }
}

function finderIn(other: ReadableMembers, walked: ReadableMembers): Finder {
  if (walked.rows && other.rows && other.size <= MAX_MERGED_RATIO * walked.size)
    return new Merge(other, other.rows(true)[Symbol.iterator]());
  if (other.size > MAX_TABLE_SIZE || walked.size < MIN_TABLE_LOOKUPS)
    return lookups((name) => other.get(name), walked.size);
  const table = new Map(Array.from(other.all(), ([name, value]) => [name.toString("latin1"), value]));
  return lookups((name) => table.get(name.toString("latin1")), 0);
}

function lookups(get: (name: Buffer) => Buffer | undefined, steps: number): Finder {
  let found: Buffer | undefined;
  return {
    steps,
    has([name]) {
      found = get(name);
      return found !== undefined;
    },
    value: () => found as Buffer,
  };
}

class Merge implements Finder {
  readonly steps: number;
  readonly #members: ReadableMembers;
  readonly #rows: Iterator<Row>;
  /** The first row that the walk has not passed. Null before the first, and undefined after the last. */
  #row: Row | null | undefined = null;
  #lookedUp: Buffer | undefined;

  constructor(members: ReadableMembers, rows: Iterator<Row>) {
    this.steps = members.size * COMPARED_ROW_STEPS;
    this.#members = members;
    this.#rows = rows;
  }

  has([name]: Member, row: Row | undefined): boolean {
    if (!row || !hasChecksumOfName(name)) {
      this.#lookedUp = this.#members.get(name);
      return this.#lookedUp !== undefined;
    }
    this.#lookedUp = undefined;
    for (; this.#row !== undefined; this.#row = this.#rows.next().value) {
      const order = this.#row ? compareInTable(this.#row.key, row.key) : -1;
      if (order >= 0) return order === 0;
    }
    return false;
  }

  value(): Buffer {
    return this.#lookedUp ?? memberOf(this.#row as Row)[1];
  }

  close(): void {
    this.#rows.return?.();
  }
}

/** Compares the keys of two parts, without the ids of their collections. */
function compareInTable(a: Buffer, b: Buffer): number {
  const length = Math.min(a.length, b.length);
  for (let at = PREFIX_BYTES; at < length; at++) if (a[at] !== b[at]) return (a[at] as number) - (b[at] as number);
  return a.length - b.length;
}
