/** Shared by the command-line programs: the version, aligned columns, "did you mean", and common spellings of flags. */
import type { EventEmitter } from "node:events";
import { readFileSync } from "node:fs";
import { durationAsCount } from "./duration.ts";

/** The version in the package.json at `path`, relative to the module whose URL is `from`. */
export const packageVersion = (path: string, from: string): string =>
  JSON.parse(readFileSync(new URL(path, from), "utf8")).version;

/** Formats rows as lines with left-aligned columns, `gap` spaces apart. */
export function columns(rows: readonly (readonly string[])[], { gap = 2, indent = "" } = {}): string {
  const widths = (rows[0] ?? []).map((_, at) => Math.max(...rows.map((cells) => cells[at]?.length ?? 0)));
  const line = (cells: readonly string[]) =>
    cells.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(" ".repeat(gap));
  return rows.map((cells) => (indent + line(cells)).trimEnd()).join("\n");
}

/** The candidate most similar to `word`, if it is similar enough to be what the user meant. */
export function nearest(word: string, candidates: Iterable<string>): string | undefined {
  let best: string | undefined;
  let bestDistance = Math.max(2, Math.floor(word.length / 3)) + 1;
  for (const candidate of candidates) {
    const distance = editDistance(word.toLowerCase(), candidate.toLowerCase());
    if (distance < bestDistance) [best, bestDistance] = [candidate, distance];
  }
  return best;
}

/** Levenshtein distance, one row at a time. */
export function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, index) => index);
  for (let i = 1; i <= from.length; i++) {
    const next = [i];
    for (let j = 1; j <= to.length; j++) {
      const replaced = (row[j - 1] ?? 0) + (from[i - 1] === to[j - 1] ? 0 : 1);
      next.push(Math.min(replaced, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[to.length] ?? 0;
}

/** What is used of commander's `Option`. This package does not depend on commander. */
interface Flag {
  readonly flags: string;
  readonly long?: string | undefined;
  parseArg?(text: string, previous: unknown): unknown;
}

/** What is used of commander's `Command`. */
export interface CommandTree {
  readonly commands: readonly CommandTree[];
  readonly options: readonly Flag[];
  createOption(flags: string): { hideHelp(): Flag };
  addOption(option: Flag): unknown;
  on(event: string, listener: (text: string) => void): unknown;
  error(message: string): never;
}

interface Spelling {
  readonly common: string;
  /** The flags that it stands for. A command needs them all. */
  readonly own: readonly string[];
  /** The values of `own`, in their order. Undefined if the text is invalid. */
  readonly values: (text: string) => readonly (string | undefined)[] | undefined;
}

function hostAndPort(text: string): readonly (string | undefined)[] | undefined {
  const [, ipv6, name, port] = /^(?:\[([^\]]+)\]|([^:/,]+))(?::(\d+))?$/.exec(text) ?? [];
  return (ipv6 ?? name) === undefined ? undefined : [ipv6 ?? name, port];
}

/** Each program has inherited its own flags from the system that it follows. */
const SPELLINGS: readonly Spelling[] = [
  { common: "--data-dir", own: ["--datadir"], values: (dir) => [dir] },
  { common: "--data-dir", own: ["--home"], values: (dir) => [dir] },
  { common: "--endpoint", own: ["--host", "--port"], values: hostAndPort },
  { common: "--endpoint", own: ["--node"], values: (text) => [text.includes("://") ? text : `http://${text}`] },
];

/**
 * Lets a finished tree of commander's commands take what all programs take: `--data-dir`, `--endpoint`, and a unit in
 * each value that its help calls `<ms>` or `<seconds>`.
 */
export function withCommonSpellings<T extends CommandTree>(command: T): T {
  for (const option of command.options) acceptUnits(option);
  for (const spelling of SPELLINGS) {
    // A command takes its flags from anywhere in the line, so it would take this one away from a subcommand.
    const isTaken = hasFlagInTree(command, spelling.common);
    if (!isTaken && spelling.own.every((flag) => hasFlag(command, flag))) addSpelling(command, spelling);
  }
  for (const subcommand of command.commands) withCommonSpellings(subcommand);
  return command;
}

const hasFlag = ({ options }: CommandTree, flag: string): boolean => options.some(({ long }) => long === flag);

const hasFlagInTree = (command: CommandTree, flag: string): boolean =>
  hasFlag(command, flag) || command.commands.some((subcommand) => hasFlagInTree(subcommand, flag));

function acceptUnits(option: Flag): void {
  const unit = option.flags.endsWith("<ms>") ? "ms" : option.flags.endsWith("<seconds>") ? "s" : undefined;
  if (unit === undefined) return;
  const parse = option.parseArg ?? ((text: string) => text);
  option.parseArg = (text, previous) => parse(durationAsCount(text, unit), previous);
}

function addSpelling(command: CommandTree, { common, own, values }: Spelling): void {
  // Commander sets an option by this event. Its commands are EventEmitters, but their type does not say so.
  const emit = (flag: string, value: string) => (command as unknown as EventEmitter).emit(eventOf(flag), value);
  command.addOption(command.createOption(`${common} <value>`).hideHelp());
  command.on(eventOf(common), (text) => {
    const given = values(text) ?? command.error(`error: ${common} takes HOST or HOST:PORT, not '${text}'`);
    for (const [at, flag] of own.entries()) {
      const value = given[at];
      if (value !== undefined) emit(flag, value);
    }
  });
}

const eventOf = (flag: string): string => `option:${flag.slice(2)}`;
