/** Reads files of this machine that may be missing or unreadable, such as those of a process that has ended. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";

function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

export const tryReadFile = (path: string) => attempt(() => readFileSync(path, "utf8"));

export const tryReadJson = <T>(path: string) => attempt(() => JSON.parse(readFileSync(path, "utf8")) as T);

export const tryReadLink = (path: string) => attempt(() => readlinkSync(path));

/** Empty if the folder can't be read. */
export const tryReadDir = (path: string): string[] => attempt(() => readdirSync(path)) ?? [];

/** The name of a process's program. Empty if it is unknown. */
export const programNameOf = (pid: number): string => tryReadFile(`/proc/${pid}/comm`)?.trim() ?? "";
