/** Reads a destination from this machine, without a cluster. */

import { type BackupSystem, parseIdentities } from "@coracle/backup/archive";
import { readText } from "@coracle/base/text";
import { backupModuleOf } from "../deployment/backup-context.ts";
import type { System } from "../deployment/systems.ts";
import { CliError, usageError } from "../errors.ts";
import { timeoutOption } from "../terminal/options.ts";

/** Which backup of a destination is meant, and the private keys that open it. */
export interface Selection {
  readonly store?: string;
  readonly shard?: number;
  readonly toTimeMs?: number;
  readonly identities?: readonly string[];
}

export async function backupSystemOf(system: System): Promise<BackupSystem> {
  const module = (await backupModuleOf(system)) as { backupSystem?: BackupSystem } | undefined;
  if (module?.backupSystem) return module.backupSystem;
  throw usageError(`${system.name} has no scheduled backups. Nothing was changed.`);
}

/** The text of the file that `flag` names. Undefined if there is no such file. */
export async function readKeyFile(file: string, flag = "--backup-key"): Promise<string | undefined> {
  if (/AGE-SECRET-KEY-|^age1\w{50,}$|^-?$/.test(file))
    throw usageError(`${flag} takes the name of a file, not the key itself. Nothing was changed.`);
  return readText(file).catch((cause: NodeJS.ErrnoException) => {
    if (cause.code === "ENOENT") return undefined;
    throw usageError(`The backup key ${file} can't be read: ${cause.message}. Nothing was changed.`);
  });
}

export async function readIdentities(file: string | undefined): Promise<readonly string[] | undefined> {
  if (file === undefined) return undefined;
  const text = await readKeyFile(file);
  if (text === undefined) throw usageError(`The backup key ${file} does not exist. Nothing was changed.`);
  return parseIdentities(text, file);
}

/** A transfer takes as long as the data needs, so it has a limit only if the user sets one. */
export const transferTimeout = (option: string | boolean | undefined): number | undefined =>
  option === undefined ? undefined : timeoutOption(option, 0);

export async function withinTimeout<T>(
  timeoutMs: number | undefined,
  run: (signal: AbortSignal) => Promise<T>,
  outcome = "Nothing was changed.",
): Promise<T> {
  if (timeoutMs === undefined) return run(new AbortController().signal);
  const signal = AbortSignal.timeout(timeoutMs);
  return run(signal).catch((cause: unknown) => {
    if (!signal.aborted) throw cause;
    throw new CliError(`The step did not end within ${timeoutMs / 1000} s (--timeout). ${outcome}`, { cause });
  });
}
