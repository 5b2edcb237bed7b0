/** The log, as lines of JSON in one file: a snapshot, and the entries after it. Every change is synced when it returns. */
import fs from "node:fs";
import { dirname } from "node:path";
import { hasBug } from "./bugs.ts";
import type { Command, Image } from "./state.ts";

export interface Position {
  readonly index: number;
  readonly term: number;
}

export interface Entry extends Position {
  /** A leader begins its term with an entry that has none. */
  readonly command?: Command | undefined;
}

export interface Snapshot extends Position, Image {}

const linesOf = (records: readonly object[]): string => records.map((each) => `${JSON.stringify(each)}\n`).join("");

/** Reads up to the first line that is torn. */
export function readRecords(file: string): unknown[] {
  const records: unknown[] = [];
  for (const line of fs.existsSync(file) ? fs.readFileSync(file, "utf8").split("\n") : []) {
    try {
      records.push(JSON.parse(line));
    } catch {
      break;
    }
  }
  return records;
}

/** Atomic and durable. */
export function writeRecords(file: string, records: readonly object[]): void {
  fs.writeFileSync(`${file}.new`, linesOf(records));
  sync(`${file}.new`);
  fs.renameSync(`${file}.new`, file);
  sync(dirname(file));
}

function sync(path: string): void {
  const fd = fs.openSync(path, "r");
  fs.fsyncSync(fd);
  fs.closeSync(fd);
}

export class Log {
  readonly #file: string;
  #fd: number;
  snapshot: Snapshot;
  entries: Entry[];

  constructor(file: string) {
    const [snapshot, ...entries] = readRecords(file) as [Snapshot | undefined, ...Entry[]];
    this.#file = file;
    this.snapshot = snapshot ?? { index: 0, term: 0, values: [], sessions: [] };
    this.entries = entries;
    if (!snapshot || !hasBug("torn-log")) writeRecords(file, [this.snapshot, ...entries]);
    this.#fd = fs.openSync(file, "a");
  }

  get last(): Position {
    const { index, term } = this.entries.at(-1) ?? this.snapshot;
    return { index, term };
  }

  /** Undefined before the snapshot, and after the end. */
  termAt(index: number): number | undefined {
    return (index === this.snapshot.index ? this.snapshot : this.entries[index - this.snapshot.index - 1])?.term;
  }

  after(index: number): Entry[] {
    return this.entries.slice(index - this.snapshot.index);
  }

  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    fs.writeFileSync(this.#fd, linesOf(entries));
    if (!hasBug("no-fsync")) fs.fdatasyncSync(this.#fd);
    this.entries.push(...entries);
  }

  replace(snapshot: Snapshot, entries: readonly Entry[]): void {
    writeRecords(this.#file, [snapshot, ...entries]);
    fs.closeSync(this.#fd);
    this.#fd = fs.openSync(this.#file, "a");
    [this.snapshot, this.entries] = [snapshot, [...entries]];
  }
}
