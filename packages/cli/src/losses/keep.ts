/** Makes a destructive command undoable: saves what `findLosses` has found, before it goes. */

import { readdir, rmdir } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { type BackupContext, isLocalFailure, type Loss, type SaveOptions } from "@coracle/backup";
import { addFlags, withRemedies } from "@coracle/base";
import { syncPath } from "@coracle/base/files";
import { quoted } from "@coracle/base/quote";
import { writeErr } from "@coracle/base/terminal";
import { backupModuleOf, originOf, recordOrigin } from "../deployment/backup-context.ts";
import { refOf, type SystemDeployment } from "../deployment/deployment.ts";
import { CliError } from "../errors.ts";
import { type ClusterRef, contextFlag, coracleCommand, targetFlags } from "../hints.ts";
import { titleOf } from "../installations/labels.ts";
import { createKeptFolder, openKeptDir } from "./kept-folder.ts";
import { withStatefulSets } from "./stopped-system.ts";

export interface Kept {
  readonly kind: "data" | "keys" | "volumes" | "cluster";
  readonly folder: string;
  /** The copy lacks the slots of a shard that did not answer. */
  readonly isIncomplete?: boolean;
  /** Says where the copy is, and how to bring it back. */
  readonly text: string;
}

export interface KeepOptions {
  /** `--no-backup` */
  readonly skipsBackup?: boolean;
  /** `--delete-keys` */
  readonly deletesKeys?: boolean;
  /** Rejects if the data can't be saved. By default that is a warning, since the system may be broken. */
  readonly requiresBackup?: boolean;
  /** Rejects if the data can't be saved for a reason on this machine, such as a full disk. */
  readonly stopsAtLocalFailure?: boolean;
  /** Whether a copy that lacks a shard will do. Default: true, since a restore may be what brings that shard back. */
  readonly allowMissingSlots?: boolean;
}

export const keepOptionsOf = (options: Readonly<Record<string, unknown>>): KeepOptions => ({
  skipsBackup: options.backup === false,
  deletesKeys: options.deleteKeys === true,
});

/** Rejects with CliError if keys can't be saved. */
export async function keepCopies(
  clusterRef: ClusterRef,
  deployment: SystemDeployment,
  context: BackupContext,
  losses: readonly Loss[],
  { skipsBackup, deletesKeys, requiresBackup, stopsAtLocalFailure, allowMissingSlots = true }: KeepOptions = {},
): Promise<readonly Kept[]> {
  const { name } = deployment.system;
  const kept: Kept[] = [];
  try {
    if (!deletesKeys && losses.some(({ kind }) => kind === "keys"))
      kept.push(await keepKeys(clusterRef, deployment, context));
  } catch (cause) {
    const advice = "Nothing was changed. To go on without them, and lose any coins that they hold, add --delete-keys";
    throw new CliError(`The keys of ${name} could not be saved: ${(cause as Error).message}\n${advice}`, { cause });
  }
  try {
    if (!skipsBackup && losses.some(({ kind }) => kind !== "keys"))
      kept.push(await keepData(clusterRef, deployment, context, { withKeys: !deletesKeys, allowMissingSlots }));
  } catch (cause) {
    const problem = `The present data of ${name} could not be backed up: ${(cause as Error).message}`;
    if (requiresBackup || (stopsAtLocalFailure && isLocalFailure(cause)))
      throw withRemedies(
        new CliError(`${problem}\nNothing was changed. To go on without a copy, add --no-backup`, { cause }),
        addFlags("--no-backup"),
      );
    writeErr(`${problem}\n`);
  }
  // The caller names the copies when it ends, but it may be killed after it has deleted the originals.
  for (const { folder } of kept) context.log(`saved in ${folder}`);
  return kept;
}

export const keptText = (kept: readonly Kept[]): string => kept.map(({ text }) => text).join("\n");

async function keepKeys(
  { home, context: kubeContext }: ClusterRef,
  deployment: SystemDeployment,
  context: BackupContext,
): Promise<Kept> {
  const { system } = deployment;
  const saveKeys = (await backupModuleOf(system))?.saveKeys;
  if (!saveKeys) throw new CliError("its backup module has no saveKeys");
  const folder = await createKeptFolder(
    home,
    `${basename(system.folder ?? system.installation ?? system.name)}-keys-${context.namespace}`,
  );
  try {
    const { text } = await withStatefulSets(deployment, () =>
      saveKeys(context, { folder, contextFlag: contextFlag(kubeContext) }),
    );
    for (const file of [...(await readdir(folder, { recursive: true })), "."]) await syncPath(join(folder, file));
    return { kind: "keys", folder, text: text.includes(folder) ? text : `The keys are saved in ${folder}\n${text}` };
  } catch (error) {
    // Only an empty folder goes. Some of the keys are better than none.
    await rmdir(folder).catch(() => writeErr(`The keys that could be read are in ${folder}\n`));
    throw error;
  }
}

async function keepData(
  clusterRef: ClusterRef,
  deployment: SystemDeployment,
  context: BackupContext,
  options: Omit<SaveOptions, "parent">,
): Promise<Kept> {
  const { system } = deployment;
  const module = await backupModuleOf(system);
  if (!module) throw new CliError("it has no backup module");
  const parent = await openKeptDir(clusterRef.home);
  const saved = await module.save(context, { ...options, parent, isSafetyCopy: true });
  if (!("folder" in saved) || typeof saved.folder !== "string")
    return { kind: "data", folder: parent, text: saved.text };
  const folder = resolve(parent, saved.folder);
  await recordOrigin(parent, saved, await originOf(clusterRef, system, context.namespace));
  const flags = targetFlags(refOf(clusterRef, deployment));
  const restore = `${coracleCommand(clusterRef.home)} restore ${quoted(system.name)}${flags} --from ${quoted(folder)}`;
  return {
    kind: "data",
    folder,
    ...("missing" in saved && Array.isArray(saved.missing) && saved.missing.length > 0 && { isIncomplete: true }),
    text: `The former data is saved. To bring it back while ${titleOf(system)} is up: ${restore}`,
  };
}
