/**
 * Reads and writes the folder of a failed drill.
 *
 * @format drills: The folder of a failure
 * `coracle failure` refuses any `format` but 1. Times are milliseconds since the report's `startedAt`.
 *
 * - `failure.json` is written last. It has `format`, the `command`, `versions`, the `options` for another run, the
 *   number of `operations`, and the workloads' `rounds`. Each round has its `key`, and the time up to which it was
 *   checked. After shrinking, `shrunk` records the original size, and how often reruns failed.
 * - `report.json` is the drill's report, in which a fault's `healedMs` is optional. For a drill of a chain, the report
 *   has `results` and `exits`, and the folder has no `history.jsonl`.
 * - `manifests/` has `objects.yaml`, and the settings of a user's service in `package.json`. `<redacted-N>` stands for
 *   a Secret's value.
 * @since 0.5.0: `<left-out-N>` stands for any other value that was left out. `config.yaml` has settings of the embedded
 * cluster, and `module/` the copy of a module. `failure.json` also has `leftOut`, `harmless` and `privateId`. Release
 * 0.4.0 can check such a folder, but needs `--manifests` to shrink the failure.
 */
import { createReadStream, createWriteStream } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { readLines } from "@coracle/base/lines";
import { isObjectName, oneLine, quoted } from "@coracle/base/quote";
import {
  type BugReportFacts,
  bugReportOf,
  type DrillHistory,
  type DrillReport,
  type HistoryEntry,
  leadingWith,
  pageOf,
  parseEntry,
  type ScenarioReport,
  type Setup,
} from "@coracle/drill";
import { type CliError, usageError } from "../errors.ts";
import { isPrivateId } from "./private-files.ts";

export const FORMAT = 1;
export const MANIFESTS = "manifests";
export const MODULE = "module";
export const CONFIG = "config.yaml";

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
  /** Set if a user's module was the client: the name of its file. */
  readonly module?: string | undefined;
  /** Set if `module/` has a copy of it. */
  readonly moduleCopy?: { readonly hasDependencies: boolean } | undefined;
  /** What the user has declared harmless. */
  readonly harmless?: readonly string[] | undefined;
  /** The drill's options that stay the same while it is shrunk, by the names of their flags. */
  readonly options: Readonly<Partial<Record<(typeof KEPT_OPTIONS)[number], string>>>;
}

export const KEPT_OPTIONS = ["load", "hold", "timeout", "ops", "shards", "accept"] as const;

export interface FailureFolder<Report = DrillReport> {
  readonly dir: string;
  readonly record: FailureRecord;
  readonly report: Report;
}

const unreadable = (file: string, problem: string): CliError =>
  usageError(`${file} can't be used: ${problem}. Give the folder that a failed drill has named after "Failure".`);

const damagedHistory = (file: string, problem: string): CliError =>
  usageError(
    `${file} is cut short or damaged: ${problem}. Nothing was checked, since a history with gaps could accuse a correct service.\nCopy the folder again from where the drill wrote it. Its README.md still has the drill's findings, and coracle failure shrink needs no history.`,
  );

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
    ({ format, rounds, notes, options, builtIn, privateId, leftOut = [], harmless = [] }) => {
      if (format !== FORMAT) return `it has the format ${format}, and this version reads only ${FORMAT}`;
      const names = builtIn ? [builtIn.name, builtIn.namespace, builtIn.release ?? builtIn.name] : [];
      const hasId = privateId === undefined || isPrivateId(privateId);
      const hasLists = [rounds, notes, leftOut, harmless].every(Array.isArray);
      return !(hasLists && hasId && options && names.every(isObjectName)) && "it is incomplete";
    },
  );
  const report = await readJson<DrillReport & { results?: unknown }>(
    join(dir, "report.json"),
    ({ faults, anomalies, broken, results }) =>
      !(results ? [results] : [faults, anomalies, broken]).every(Array.isArray) && "it is not a drill's report",
  );
  if (report.results)
    throw usageError(
      `${dir} is the failure of a drill with scenarios, which has no history to check, and can't be shrunk. Name fewer of them with --fault. Its command was: ${oneLine(String(record.command))}`,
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
    throw damagedHistory(file, `line ${entries.length + 1}: ${(error as Error).message}`);
  }
  if (entries.length !== record.operations)
    throw damagedHistory(file, `it has ${entries.length} operations, and failure.json says ${record.operations}`);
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

export function flagsOf({ record, report }: FailureFolder, { faults, workloads, clients }: Setup): string[] {
  const kept = KEPT_OPTIONS.map((name) => [name, record.options[name]]);
  const parts = { sequence: faults.join(",") || "none", workload: workloads.join(",") || "none", clients };
  return [...Object.entries({ ...parts, seed: report.seed }), ...kept]
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `--${name}=${value}`);
}

/** A user's service was given by a path or a name, which means nothing where the folder is sent. */
function commandsInFolder({ record, report }: FailureFolder<DrillReport | ScenarioReport>): string[] | undefined {
  if (record.builtIn || "results" in report) return undefined;
  const { module, moduleCopy } = record;
  if (module === undefined) return ["coracle failure run ."];
  if (!moduleCopy) return [`coracle failure run .   # on another machine, add --client with the path of ${module}`];
  const install = moduleCopy.hasDependencies ? [`npm install --prefix ${MODULE}`] : [];
  return [...install, `coracle failure run . --client ${quoted(`${MODULE}/${module}`)}`];
}

/** Writes the record last, so a folder that has one is complete. */
export async function writeFirstPage(
  folder: FailureFolder<DrillReport | ScenarioReport>,
  entries: readonly HistoryEntry[],
) {
  const { dir, record, report } = folder;
  const facts = { ...record, commandsInFolder: commandsInFolder(folder) };
  if (record.shrunk && "faults" in report) {
    const ordered = leadingWith(report, record.shrunk.symptom);
    await writeFile(join(dir, "report.html"), pageOf(ordered));
    await writeJson(join(dir, "report.json"), ordered);
  }
  await writeFile(join(dir, "README.md"), bugReportOf(report, entries, facts));
  await writeJson(join(dir, "failure.json"), record);
}
