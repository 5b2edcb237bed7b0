/**
 * Checks all trees of a data file: the free list, the main tree, and the tables that it names.
 *
 * A read transaction keeps LMDB from reusing the pages of its version and of all later ones, so the file grows while
 * one is open. A live file is therefore walked in slices, each in the version that is the newest at that moment.
 */
import { statSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { codeOf } from "../errors.ts";
import { type Pace, unpaced } from "../integrity/pace.ts";
import { DataFile, dataFileIn, unreadable } from "./data-file.ts";
import { FreePages } from "./free-pages.ts";
import type { Tree } from "./layout.ts";
import { currentVersion, type Version, versionToOpen } from "./meta.ts";
import type { VisitRow } from "./tree-page.ts";
import { TreeWalk, type WalkOptions } from "./tree-walk.ts";

/** A millisecond or two of work. */
const SLICE_BYTES = 256 * 1024;
const FREE_LIST = { label: "the free list", hasIntegerKeys: true } as const;
const MAIN_TREE = { label: "the main tree" } as const;

/**
 * Returns what is wrong with a row, as a lower-case phrase. `table` is "" for the root database. The buffers are valid
 * only during the call.
 */
export type CheckRow = (table: string, key: Buffer, value: Buffer) => string | undefined;

export interface CheckOptions {
  readonly checkRow?: CheckRow | undefined;
  /** Takes the place of `checkRow`, and is faster: the visitor that it returns reads the table's rows in place. */
  readonly visitTable?: ((table: string) => VisitRow) | undefined;
  /** Tables that are not read. */
  readonly skippedTables?: readonly string[] | undefined;
  /** All names that a table may have. LMDB would replace a table whose name is damaged by an empty one. */
  readonly tables?: readonly string[] | undefined;
}

/** The part of lmdb's `Database` that is used here. */
export interface LmdbEnvironment {
  useReadTransaction(): { done(): void };
}

/** Runs `read` on a version whose pages stay as they are until it returns. */
type WithVersion = <T>(read: (version: Version) => T) => T;

/** 0 if there is no file. */
export const dataFileBytes = (dir: string): number => statSync(dataFileIn(dir), { throwIfNoEntry: false })?.size ?? 0;

/** Checks a whole file that nobody writes. Rejects with DamageError. A missing or empty file passes. */
export const checkLmdbFile = (dir: string, options: CheckOptions & { readonly pace?: Pace } = {}): Promise<void> =>
  checkClosedFile(dir, "whole", options, options.pace);

/** With `start`, only the free list and the first slice of each other tree are read, unless the file seems truncated. */
export async function checkClosedFile(
  dir: string,
  extent: "whole" | "start",
  options: CheckOptions,
  pace = unpaced,
): Promise<void> {
  if (dataFileBytes(dir) === 0) return;
  const file = new DataFile(dir);
  try {
    const version = versionToOpen(file);
    for (const progress of new FileCheck(file, (read) => read(version)).run(extent, options)) await pace(progress);
  } finally {
    file.close();
  }
}

/** Where the last scrub had an I/O error. */
const failedToRead = new WeakSet<LmdbEnvironment>();

/**
 * Checks a file that `env` has open, while writes go on. Rejects with DamageError. `pace` must reject before `env`
 * closes. Every row that exists throughout is visited once. The counts of a table that changes meanwhile aren't checked.
 */
export async function scrubLmdbFile(
  dir: string,
  env: LmdbEnvironment,
  pace: Pace,
  options: CheckOptions = {},
): Promise<void> {
  const file = new DataFile(dir);
  const withVersion: WithVersion = (read) => {
    // LMDB reads a meta page to begin a transaction, which in an emptied file raises SIGBUS.
    currentVersion(file);
    const transaction = env.useReadTransaction();
    try {
      return read(currentVersion(file));
    } finally {
      transaction.done();
    }
  };
  try {
    for (const progress of new FileCheck(file, withVersion).run("whole", options)) await pace(progress);
    failedToRead.delete(env);
  } catch (error) {
    if (codeOf(error) !== "EIO") throw error;
    if (failedToRead.has(env)) throw unreadable(dir, error);
    failedToRead.add(env);
    throw error;
  } finally {
    await file.closeInBackground();
  }
}

export const labelOf = (table: string): string => `table ${JSON.stringify(table)}`;

/** Undefined if the table has been dropped. `start` is its key in the main tree. */
export function findTable(file: DataFile, version: Version, start: Buffer): Tree | undefined {
  let found: Tree | undefined;
  const onTable = (key: Buffer, tree: Tree): void => {
    if (key.equals(start)) found = tree;
  };
  new TreeWalk(file, { ...MAIN_TREE, start, onTable }).slice(version, version.main, 1);
  return found;
}

const visitorOf = ({ checkRow, visitTable }: CheckOptions, table: string): VisitRow | undefined =>
  visitTable?.(table) ?? (checkRow && ((row) => checkRow(table, row.key(), row.value())));

export class FileCheck {
  readonly #file: DataFile;
  readonly #withVersion: WithVersion;
  readonly #first: Version;
  #maxSlicesPerTree = Number.POSITIVE_INFINITY;
  #checkedPages = 0;

  constructor(file: DataFile, withVersion: WithVersion) {
    this.#file = file;
    this.#withVersion = withVersion;
    this.#first = withVersion((version) => version);
  }

  /** Yields the progress after each slice. */
  *run(extent: "whole" | "start", options: CheckOptions): Generator<number> {
    const { tables, skippedTables } = options;
    const freePages = yield* this.#readFreeList();
    const filePages = Math.floor(this.#file.sizeBytes / this.#first.pageBytes);
    if (extent === "start" && freePages.hasAllFrom(filePages)) this.#maxSlicesPerTree = 1;
    const tableKeys: Buffer[] = [];
    const onTable = (key: Buffer): void => void tableKeys.push(Buffer.from(key));
    yield* this.#walk(({ main }) => main, { ...MAIN_TREE, freePages, onTable, onRow: visitorOf(options, "") });
    for (const key of tableKeys) {
      const name = key.toString().replace(/\0$/, "");
      const label = labelOf(name);
      if (tables && !(tables.includes(name) && key.at(-1) === 0))
        throw this.#file.damaged(`it has an unknown ${label}`);
      if (skippedTables?.includes(name)) continue;
      const onRow = visitorOf(options, name);
      yield* this.#walk((version) => findTable(this.#file, version, key), { label, freePages, onRow });
    }
  }

  *#readFreeList(): Generator<number, FreePages> {
    const freePages = new FreePages(this.#first);
    const onRow: WalkOptions["onRow"] = (row, { lastPage }) =>
      freePages.add(row.value(), lastPage) ? undefined : "a list of free pages is malformed";
    yield* this.#walk(({ free }) => free, { ...FREE_LIST, onRow });
    // Only now can the list's own pages be looked up in it.
    yield* this.#walk(({ free }) => free, { ...FREE_LIST, freePages });
    return freePages;
  }

  *#walk(treeIn: (version: Version) => Tree | undefined, options: WalkOptions): Generator<number> {
    const walk = new TreeWalk(this.#file, options);
    const pagesBefore = this.#checkedPages;
    let first: readonly [Tree, changedBy: number] | undefined;
    const slice = (version: Version): boolean => {
      const tree = treeIn(version);
      if (!tree) return true;
      const isComplete = walk.slice(version, tree, SLICE_BYTES);
      first ??= [tree, walk.changedBy];
      const hasCountedAll = isComplete && isDeepStrictEqual(first, [tree, walk.changedBy]);
      if (hasCountedAll && !isDeepStrictEqual(walk.counts, tree.counts))
        throw this.#file.damaged(`${options.label} does not have the rows and pages that its record counts`);
      return isComplete;
    };
    for (let slices = 0, isComplete = false; !isComplete && slices < this.#maxSlicesPerTree; slices++) {
      isComplete = this.#withVersion(slice);
      this.#checkedPages = pagesBefore + walk.counts.leafPages + walk.counts.overflowPages;
      yield Math.min(1, this.#checkedPages / this.#first.lastPage);
    }
  }
}
