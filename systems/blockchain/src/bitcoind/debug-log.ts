/** The log in Bitcoin Core's form, for tools that follow `debug.log`: a time, then the message as plain text. */
import { closeSync, openSync, writeSync } from "node:fs";
import { createLogger, type Logger } from "@coracle/pod";
import { coreLogLine } from "./core-log-lines.ts";

export interface DebugLog {
  readonly logger: Logger;
  close(): void;
}

export interface DebugLogOptions {
  /** Undefined: no file. */
  readonly path: string | undefined;
  readonly printsToConsole: boolean;
  /** Whether to log at debug level. */
  readonly isDetailed: boolean;
}

/** Each line is written at once, so that the last ones before a crash are there. */
export function openDebugLog({ path, printsToConsole, isDetailed }: DebugLogOptions): DebugLog {
  const file = path === undefined ? undefined : openSync(path, "a", 0o600);
  const write = (json: string): void => {
    const line = textOf(json);
    if (file !== undefined) writeSync(file, line);
    if (printsToConsole) process.stdout.write(line);
  };
  return {
    logger: createLogger({ level: isDetailed ? "debug" : "info", pretty: false, write }),
    close: () => void (file !== undefined && closeSync(file)),
  };
}

type Line = Readonly<Record<string, unknown>> & { readonly time: string; readonly level: string; readonly msg: string };

function textOf(json: string): string {
  const { time, level, msg, ...fields } = JSON.parse(json) as Line;
  const levelPrefix = level === "info" || level === "debug" ? "" : `[${level}] `;
  const own = [msg, ...Object.entries(fields).map(([name, value]) => `${name}=${shown(value)}`)].join(" ");
  return `${time.slice(0, 19)}Z ${levelPrefix}${coreLogLine(msg, fields) ?? own}\n`;
}

const shown = (value: unknown): string => (typeof value === "string" ? value : JSON.stringify(value));
