/**
 * Implements `coracle backup whitewater` and `coracle restore whitewater`. They run `whitewater snapshot` in a member's
 * pod, and stream the file through the Kubernetes API server.
 */

import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import {
  type BackupContext,
  copyOutput,
  type DestructiveAction,
  type Loss,
  type RestoreOptions,
  readOutput,
  runWithProgress,
  saveFolder,
} from "@coracle/backup";
import type { BackupSystem } from "@coracle/backup/archive";
import { formatCount } from "@coracle/base";
import { createBackupSystem, outcomeText, STORE_FILE } from "./archive/system.ts";
import { checkFile, summaryOf } from "./cli/backup-file.ts";
import type { RestoreResult } from "./cli/restore.ts";
import { WhitewaterError } from "./errors.ts";
import { lossOfStore, lossOfVolumes } from "./operator/losses.ts";
import { emptySurvivors, planRestart, survivorsOf } from "./operator/lost-quorum.ts";
import { furthestMember, type MemberPod, memberPods, noMember, usableMember } from "./operator/pods.ts";
import { requireRoom } from "./operator/room.ts";
import { FIRST_REVISION } from "./store/keyspace.ts";
import { storeText } from "./store/mass-changes.ts";

export { planRestart };

/** Longer than any election. */
const QUORUM_TIMEOUT_MS = 30_000;
/** Earlier versions would refuse these flags. `coracle` itself keeps what is replaced, outside the cluster. */
const NEWER_FLAGS = [["--progress"], ["--no-backup"], ["--bump-revision", "auto"]] as const;

export const backupSystem: BackupSystem = createBackupSystem(process.env);

/** Writes a backup, also without a quorum. The folder appears only once it is complete, and others can't read it. */
export async function save(context: BackupContext, { parent }: { readonly parent: string }) {
  const timeoutMs = Math.min(context.timeoutMs ?? Infinity, QUORUM_TIMEOUT_MS);
  const isQuorumLost = async () => (await survivorsOf(context)).length > 0;
  const pod = (await usableMember({ ...context, timeoutMs }, isQuorumLost)) ?? (await furthestMember(context));
  if (!pod) throw noMember();
  if (pod.waiting?.revision === FIRST_REVISION)
    throw new WhitewaterError(
      "refused",
      "The disks were lost, so there is nothing to save. See: coracle status whitewater",
    );
  const saved = await saveFolder(parent, "whitewater", async (draft) => {
    const file = join(draft, STORE_FILE);
    const { code, stderr } = await copyOutput(context, pod, ["whitewater", "snapshot", "save", "-"], file);
    if (code !== 0) throw new WhitewaterError("refused", `${pod.name} could not be copied: ${stderr.trim()}`);
    await checkFile(file);
    const { revision, keys } = await summaryOf(file);
    // A copy of old disks must not become the latest backup.
    const label = `revision-${revision}${pod.waiting ? "-stale" : ""}`;
    return { label, revision, keys, sizeBytes: (await stat(file)).size };
  });
  const text = `${formatCount(saved.keys, "keys")} as of revision ${saved.revision} ${saved.keys === 1 ? "is" : "are"} in ${saved.folder}.`;
  if (pod.isReady) return { ...saved, text };
  const warning = `No member is ready, so this is what ${pod.name} has. It may lack acknowledged writes.`;
  return { ...saved, mayBeStale: true, text: `${text}\n${warning}` };
}

export const hasReadyMember = async (context: BackupContext): Promise<boolean> =>
  (await memberPods(context)).some(({ isReady }) => isReady);

/** Replaces all keys with those of the backup in one step. If it fails, nothing has changed, unless the quorum was lost. */
export async function restore(context: BackupContext, options: RestoreOptions) {
  const { file } = await checkedFile(options);
  const pod = await usableMember(context, () => emptySurvivors(context, options).then(() => false));
  if (!pod) throw noMember();
  context.log(`restoring through ${pod.name}`);
  const restored = await restoreThrough(context, pod, file);
  return { ...restored, text: outcomeText(restored) };
}

export async function findLosses(context: BackupContext, action: DestructiveAction): Promise<readonly Loss[]> {
  if (action.kind === "delete")
    return action.pods ? lossOfVolumes(context, action.pods) : lossOfStore(context, "deleted");
  const { file, hash } = await checkedFile(action);
  const backup = await summaryOf(file);
  await requireRoom(context, backup, hash);
  const restart = await planRestart(context, action);
  const survivor = restart && (await furthestMember(context));
  const replaced = await lossOfStore(context, `replaced by the backup's ${storeText(backup)}`, survivor);
  return [...(restart?.losses ?? []), ...replaced];
}

async function checkedFile({ folder, only, shard = 0 }: RestoreOptions) {
  if (only !== undefined)
    throw new WhitewaterError(
      "usage",
      `${only} can copy its data from the others: coracle replace-disk whitewater ${only}`,
    );
  if (shard !== 0) throw new WhitewaterError("usage", "whitewater has no shards. Leave out --shard.");
  const isFolder = (await stat(folder).catch(() => undefined))?.isDirectory();
  const file = isFolder ? join(folder, STORE_FILE) : folder;
  return { file, hash: await checkFile(file) };
}

async function restoreThrough(context: BackupContext, pod: MemberPod, file: string): Promise<RestoreResult> {
  const command = ["whitewater", "--json", "snapshot", "restore"];
  const help = await readOutput(context, pod, [...command, "--help"]);
  if (help.code !== 0)
    throw new WhitewaterError("refused", `${pod.name} runs no commands: ${help.stderr.trim()}. Nothing was changed.`);
  const known = NEWER_FLAGS.filter(([flag]) => help.stdout.includes(flag)).flat();
  const flags = ["--replace", "--size", String((await stat(file)).size), ...known];
  const input = createReadStream(file);
  const ended = await runWithProgress<RestoreResult>(context, pod, [...command, "-", ...flags], input);
  if (ended.code === 0 && ended.result) return ended.result;
  const printed = ended.result ? JSON.stringify(ended.result) : ended.texts.join("\n");
  throw new WhitewaterError(
    "refused",
    ended.stderr.trim() || printed || `${pod.name} did not say what it has restored.`,
  );
}
