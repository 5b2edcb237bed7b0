/**
 * Restores a backup, so that no validator can sign twice for one height and round.
 *
 * - One validator gets just the chain's data, and keeps its last-signed state. If that was lost too, it does not vote
 *   until nothing that it signs can contradict an earlier signature.
 * - If all are restored, nobody knows what they signed after the backup. So the chain continues as a new revision (the
 *   last number of its chain id). Votes contain the chain id, so those of different revisions never conflict.
 */
import { createReadStream } from "node:fs";
import { join } from "node:path";
import {
  type BackupContext,
  claimOf,
  ifFound,
  ignoreExisting,
  readOutput,
  until,
  untilRunning,
  volumePodOf,
} from "@coracle/drill";
import { isPodReady, nameOf, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { MezoError } from "../errors.ts";
import { readJson } from "../files.ts";
import type { LastBlock } from "../genesis/consensus-start.ts";
import { FILES, HOME, type SavedObjects, validatorSets } from "./context.ts";
import { applyObjects, beginRevision, putObjects } from "./objects.ts";
import { readObjects } from "./save.ts";

export interface Restored extends Pick<LastBlock, "height" | "hash"> {
  readonly validators: readonly string[];
  readonly text: string;
}

/** `only` names the pod of a single validator to restore, while the others continue. */
export async function restore(
  context: BackupContext,
  { folder, only }: { readonly folder: string; readonly only: string | undefined },
): Promise<Restored> {
  const objects = (await readJson(join(folder, FILES.objects), "Is this a backup of mezo?")) as SavedObjects;
  const all = await validatorSets(context);
  const sets = only === undefined ? all : all.filter((set) => only === nameOf(set) || only === `${nameOf(set)}-0`);
  if (sets.length === 0)
    throw new MezoError(
      "missing",
      `${only ?? "mezo"} is not here. There are: ${all.map(nameOf).join(", ") || "none"}.`,
    );
  // The current objects, to put back if the restore fails. Undefined for one validator, or if the ConfigMaps are lost.
  const before = only === undefined ? await readObjects(context, true).catch(ifFound) : undefined;
  const blocks: LastBlock[] = [];
  const changed = new Set<StatefulSet>();
  const notes: string[] = [];
  try {
    if (only === undefined) notes.push(...(await putObjects(context, objects)));
    await Promise.all(sets.map((set) => stop(context, set)));
    for (const set of sets) blocks.push(await restoreVolume(context, set, join(folder, FILES.chain), changed));
  } catch (error) {
    if (only === undefined && changed.size > 0) throw partialRestoreError(error, changed.size, sets.length);
    // Restart the validators with their old chains. Those that an earlier restore left stopped stay stopped.
    if (before) await applyObjects(context, before);
    await Promise.all(sets.map((set) => scale(context, set, set.spec?.replicas ?? 1)));
    throw error;
  }
  const last = blocks[0] as LastBlock;
  const revision = only === undefined ? await beginRevision(context, last) : undefined;
  await Promise.all(sets.map((set) => scale(context, set, 1)));
  if (revision) await Promise.all(sets.map((set) => untilReady(context, `${nameOf(set)}-0`)));
  const outcome = revision
    ? `The chain goes on after it as ${revision}.`
    : "It fetches what came after it from the others. To see when it is ready: coracle status mezo";
  return {
    ...last,
    validators: sets.map(nameOf),
    text: [`${sets.map(nameOf).join(", ")}: block ${last.height}. ${outcome}`, ...notes].join("\n"),
  };
}

async function untilReady(context: BackupContext, name: string): Promise<void> {
  const { kube, namespace } = context;
  context.log(`waiting for ${name}`);
  await until(
    `${name} to be ready with the restored chain`,
    async () => (await podExists(context, name)) && isPodReady(await kube.get(resources.pods, name, { namespace })),
  );
}

/** The validators must not run like this: some would sign for a chain that the others do not have. */
const partialRestoreError = (error: unknown, done: number, all: number): MezoError =>
  new MezoError(
    "invalid",
    `${(error as Error).message.replace(/\.?$/, ".")} ${done} of ${all} validators may have the backup's chain, so all stay stopped. Restore again to finish.`,
    { cause: error },
  );

const scale = ({ kube, namespace }: BackupContext, set: StatefulSet, replicas: number): Promise<unknown> =>
  kube.patch(resources.statefulSets, nameOf(set), { spec: { replicas } }, { namespace });

/**
 * Stops the validator and waits until its pod is gone. Two processes with the same volume or the same key would break
 * every guarantee of the chain.
 */
async function stop(context: BackupContext, set: StatefulSet): Promise<void> {
  await scale(context, set, 0);
  context.log(`stopping ${nameOf(set)}`);
  await until(`${nameOf(set)} to stop`, async () => !(await podExists(context, `${nameOf(set)}-0`)));
}

const podExists = async ({ kube, namespace }: BackupContext, name: string): Promise<boolean> =>
  (await kube.get(resources.pods, name, { namespace }).catch(ifFound)) !== undefined;

/**
 * Restores the data with a temporary pod that mounts the validator's volume. Adds the validator to `changed` before the
 * command runs, because the command may succeed even if the connection breaks.
 */
async function restoreVolume(
  context: BackupContext,
  set: StatefulSet,
  file: string,
  changed: Set<StatefulSet>,
): Promise<LastBlock> {
  const { kube, namespace } = context;
  const restorer = volumePodOf(set, "mezo-restore");
  const name = nameOf(restorer);
  const container = restorer.spec?.containers[0]?.name ?? "";
  await kube.create(resources.persistentVolumeClaims, claimOf(set), { namespace }).catch(ignoreExisting);
  await kube.create(resources.pods, restorer, { namespace }).catch(ignoreExisting);
  try {
    await untilRunning(context, name);
    context.log(`restoring ${nameOf(set)}`);
    const command = ["mezod", "restore", "--home", HOME];
    changed.add(set);
    const { code, stdout, stderr } = await readOutput(context, { name, container }, command, createReadStream(file));
    if (code !== 0) {
      changed.delete(set);
      throw new MezoError("invalid", `${nameOf(set)} has what it had: ${stderr.trim()}`);
    }
    return JSON.parse(stdout) as LastBlock;
  } finally {
    await kube.delete(resources.pods, name, { namespace, gracePeriodSeconds: 0 });
    await until(`${name} to end`, async () => !(await podExists(context, name)));
  }
}
