/** Saves the store before a command replaces or deletes all of its keys. */
import { access, constants, mkdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { isatty } from "node:tty";
import { writeErr } from "@coracle/base/terminal";
import { messageOf, systemCode, WhitewaterError } from "../errors.ts";
import type { Target } from "./client.ts";

export interface KeepOptions {
  readonly backup?: boolean;
  readonly backupDir?: string;
}

export const KEEP_OPTIONS = [
  ["--backup-dir <folder>", "where to save the store before all keys go (default: here, or the temporary folder)"],
  ["--no-backup", "don't save the store before all keys go"],
] as const;

/** The user may not take snapshots, or no folder can be written to. Trying again would not help. */
const NEVER_POSSIBLE = new Set<string | undefined>([
  "permission-denied",
  "EROFS",
  "EACCES",
  "EPERM",
  "ENOENT",
  "ENOTDIR",
]);

/**
 * Resolves with the file, which it also names on standard error. A script that has not asked for a copy, and can never
 * have one, goes on with a warning: earlier versions took none.
 */
export async function keepReplaced(target: Target, { backupDir }: KeepOptions): Promise<string | undefined> {
  const folder = backupDir ?? (await defaultFolder());
  const file = resolve(folder, `whitewater-replaced-${new Date().toISOString().replaceAll(/[-:.]/g, "")}.db`);
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await (await import("./snapshot.ts")).save(target, file);
  } catch (cause) {
    if (systemCode(cause) === "unreachable") throw cause;
    if (backupDir === undefined && !isatty(0) && NEVER_POSSIBLE.has(systemCode(cause))) {
      writeErr(`Going on without a copy of the present keys: ${messageOf(cause)}\n`);
      return undefined;
    }
    const advice = "Name another folder with --backup-dir, or do without a copy with --no-backup.";
    throw new WhitewaterError("refused", `The present keys can't be saved first: ${messageOf(cause)}. ${advice}`, {
      cause,
    });
  }
  writeErr(`The present keys are saved. To undo: whitewater snapshot restore ${file} --replace\n`);
  return file;
}

/** In a pod, only the temporary folder can be written to. */
const defaultFolder = (): Promise<string> => access(".", constants.W_OK).then(() => ".", tmpdir);
