/** Reads and writes the folder of a failed drill. docs/stored-formats.md describes it. */
import { createReadStream, createWriteStream } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { readLines } from "@coracle/base/lines";
import { isObjectName } from "@coracle/base/quote";
import {
  type BugReportFacts,
  bugReportOf,
  type DrillHistory,
  type DrillReport,
  type HistoryEntry,
  parseEntry,
} from "@coracle/drill";
import { type CliError, usageError } from "../errors.ts";

export const FORMAT = 1;
export const MANIFESTS = "manifests";

/** failure.json */
export interface FailureRecord extends BugReportFacts, Pick<DrillHistory, "rounds"> {
  readonly format: typeof FORMAT;
  /** The number of lines in history.jsonl. */
  readonly operations: number;
  /** What the drill was given: a system, a path or `KIND/NAME`. */
  readonly target: string;
  /** Set for a built-in system. */
  readonly builtIn?:
    | { readonly name: string; readonly namespace: string; readonly release?: string | undefined }
    | undefined;
  /** Set if a user's module was the client. The folder has no copy of it. */
  readonly module?: string | undefined;
  /** The drill's options that stay the same while it is shrunk, by the names of their flags. */
  readonly options: Readonly<Partial<Record<(typeof KEPT_OPTIONS)[number], string>>>;
}

export const KEPT_OPTIONS = ["load", "hold", "timeout", "ops", "shards", "accept"] as const;

export interface FailureFolder {
  readonly dir: string;
  readonly record: FailureRecord;
  readonly report: DrillReport;
}

const unreadable = (file: string, problem: string): CliError =>
  usageError(`${file} can't be used: ${problem}. Give the folder that a failed drill has named after "Failure".`);

async function readJson<T>(file: string, whyWrong: (value: Partial<T>) => string | false): Promise<T> {
  const value: Partial<T> = await readFile(file, "utf8")
    .then((text) => JSON.parse(text) ?? {})
    .catch((error: Error) => Promise.reject(unreadable(file, error.message)));
  const problem = whyWrong(value);
  if (problem) throw unreadable(file, problem);
  return value as T;
}

/** Rejects with CliError if it is no such folder, or has a later format. */
export async function readFolder(dir: string): Promise<FailureFolder> {
  const record = await readJson<FailureRecord>(
    join(dir, "failure.json"),
    ({ format, rounds, notes, options, builtIn }) => {
      if (format !== FORMAT) return `it has the format ${format}, and this version reads only ${FORMAT}`;
      const names = builtIn ? [builtIn.name, builtIn.namespace, builtIn.release ?? builtIn.name] : [];
      return !([rounds, notes].every(Array.isArray) && options && names.every(isObjectName)) && "it is incomplete";
    },
  );
  const report = await readJson<DrillReport>(
    join(dir, "report.json"),
    ({ faults, anomalies, broken }) =>
      ![faults, anomalies, broken].every(Array.isArray) && "it is not a drill's report",
  );
  return { dir, record, report };
}

/** Rejects with CliError unless the file is whole: a history with gaps could accuse a correct service. */
export async function readEntries({ dir, record }: FailureFolder): Promise<HistoryEntry[]> {
  const file = join(dir, "history.jsonl");
  const entries: HistoryEntry[] = [];
  try {
    for await (const line of readLines(createReadStream(file), { includeUnfinished: true }))
      entries.push(parseEntry(line));
  } catch (error) {
    throw unreadable(file, `line ${entries.length + 1}: ${(error as Error).message}`);
  }
  if (entries.length !== record.operations)
    throw unreadable(file, `it has ${entries.length} operations, and failure.json says ${record.operations}`);
  return entries;
}

export const writeJson = (file: string, value: unknown): Promise<void> =>
  writeFile(file, `${JSON.stringify(value, undefined, 2)}\n`);

/** A history may be longer than a string can be. */
export function writeLines(file: string, lines: Iterable<string>): Promise<void> {
  function* ended(): Generator<string> {
    for (const line of lines) yield `${line}\n`;
  }
  return pipeline(Readable.from(ended()), createWriteStream(file));
}

/** Writes the record last, so a folder that has one is complete. */
export async function writeFirstPage({ dir, record, report }: FailureFolder, entries: readonly HistoryEntry[]) {
  await writeFile(join(dir, "README.md"), bugReportOf(report, entries, record));
  await writeJson(join(dir, "failure.json"), record);
}
