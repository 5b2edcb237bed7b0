/**
 * What a command in a pod tells `coracle`: lines of JSON. `{"progress":TEXT}` says how far it is, and any other object is
 * its result.
 *
 * A command prints them only if it is asked to, because an earlier `coracle` would take progress for a result. A pod that
 * `coracle` creates is asked by a variable, which an earlier image ignores. In any other pod the flag `--progress` asks.
 */
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { oneLine } from "@coracle/base/quote";
import { olderProgressIn } from "./older-lines.ts";

export const JSON_LINES_VARIABLE = { name: "CORACLE_JSON_LINES", value: "true" } as const;

export const wantsJsonLines = (env: NodeJS.ProcessEnv): boolean =>
  env[JSON_LINES_VARIABLE.name] === JSON_LINES_VARIABLE.value;

export const progressLine = (progress: string): string => JSON.stringify({ progress });

export interface PodLine<Result> {
  readonly progress?: string;
  readonly result?: Result;
  /** Any other line, such as a warning. */
  readonly text?: string;
}

export function parsePodLine<Result>(line: string): PodLine<Result> {
  const object = objectIn(line);
  const progress = object ? object.progress : olderProgressIn(line);
  if (typeof progress === "string") return { progress: oneLine(progress) };
  return object ? { result: object as Result } : { text: line };
}

function objectIn(line: string): Readonly<Record<string, unknown>> | undefined {
  try {
    return line.startsWith("{") ? JSON.parse(line) : undefined;
  } catch {
    return undefined;
  }
}

export interface PodReport<Result> {
  /** Undefined if the command has printed none. */
  readonly result: Result | undefined;
  /** The lines that are neither progress nor result. */
  readonly texts: readonly string[];
}

/** Only the last ones are kept, since an earlier image prints its progress as text. */
const MAX_TEXTS = 1000;

/** Logs what comes before the result. `edit` changes each line first. */
export async function readReport<Result>(
  input: Readable,
  log: (line: string) => void,
  edit = (line: string): string => line,
): Promise<PodReport<Result>> {
  let result: Result | undefined;
  const texts: string[] = [];
  for await (const each of createInterface({ input })) {
    const line = parsePodLine<Result>(edit(each));
    if (line.text !== undefined && texts.push(line.text) > MAX_TEXTS) texts.shift();
    result = line.result ?? result;
    if (result === undefined) log(line.progress ?? line.text ?? "");
  }
  return { result, texts };
}
