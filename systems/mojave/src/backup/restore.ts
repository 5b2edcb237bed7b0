/**
 * Restores a backup and replaces everything. Blocks that came after the backup are lost.
 *
 * The first sequencer gets the backup, and starts alone. The others and the nodes start with empty disks once it has
 * the Lease, and copy from it. Any earlier, an empty sequencer that finds no Lease would begin a new rollup.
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
import { type KubeObject, nameOf, type Resource, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { MojaveError, messageOf } from "../errors.ts";
import { checkBackup } from "./check.ts";
import { CONTAINER, LEASE, ROLLUP_FILE, SEQUENCERS } from "./context.ts";
import { restoreCustody, savedCustody } from "./custody.ts";
import { type LastBlock, untilServed } from "./served.ts";
import { isInRestore, nodeWorkloads, replicasOf, resize, resume, stop, type Workload } from "./workloads.ts";

const claims = resources.persistentVolumeClaims;
const FIRST_POD = `${SEQUENCERS}-0`;

export interface Restored {
  readonly height: number;
  readonly text: string;
}

/** Whether the first sequencer's volume may already have been overwritten. */
interface Disk {
  mayBeReplaced: boolean;
}

/**
 * Resolves once every sequencer and node serves the backup's chain. Stops nothing until the whole backup has been
 * checked, so nothing is lost if this rejects before.
 */
export async function restore(
  context: BackupContext,
  { folder, only }: { readonly folder: string; readonly only: string | undefined },
): Promise<Restored> {
  if (only !== undefined)
    throw new MojaveError(
      "usage",
      `${only} copies what it lacks from the others by itself. See: coracle verify mojave`,
    );
  const statefulSet = await context.kube
    .get(resources.statefulSets, SEQUENCERS, { namespace: context.namespace })
    .catch(ifFound);
  if (!statefulSet)
    throw new MojaveError("missing", `There is no StatefulSet ${SEQUENCERS}. Apply the manifests first.`);
  const sequencers = { kind: resources.statefulSets, object: statefulSet } as Workload;
  if (replicasOf(sequencers) === 0)
    throw new MojaveError(
      "refused",
      `${SEQUENCERS} has 0 replicas, so nobody would serve the backup. Scale it up first.`,
    );
  const custody = await savedCustody(folder);
  const file = join(folder, ROLLUP_FILE);
  context.log("checking the backup");
  await checkBackup(file).catch((cause: unknown) => {
    const reason = messageOf(cause).replace(/\.?$/, ".");
    throw new MojaveError("invalid", `${file} can't be restored: ${reason} Nothing was changed.`, { cause });
  });
  const workloads = [sequencers, ...(await nodeWorkloads(context))];
  const resumeAll = () => Promise.all(workloads.map((workload) => resume(context, workload)));
  const disk = { mayBeReplaced: isInRestore(sequencers) };
  let lastBlock: LastBlock;
  let advice: readonly string[];
  try {
    await Promise.all(workloads.map((workload) => stop(context, workload)));
    lastBlock = await restoreVolume(context, statefulSet, file, disk);
    await Promise.all(workloads.map(({ object }) => removeClaims(context, object as StatefulSet)));
    advice = await restoreCustody(context, custody, lastBlock.vaults);
    await startFirstSequencer(context, sequencers);
  } catch (cause) {
    if (disk.mayBeReplaced) throw partialRestoreError(cause);
    await resumeAll();
    throw cause;
  }
  await resumeAll();
  context.log("waiting for the other sequencers and the nodes");
  await untilServed(context, workloads, lastBlock);
  const { height, keptIn = [] } = lastBlock;
  const lines = [
    `The rollup goes on after block ${height}. Blocks that came after the backup are gone.`,
    ...keptIn.map(
      (dir) => `${dir} on ${FIRST_POD} may have a key that the backup lacks. Delete it if that key holds no coins.`,
    ),
    ...advice,
  ];
  return { height, text: lines.join("\n") };
}

const partialRestoreError = (cause: unknown): MojaveError =>
  new MojaveError(
    "refused",
    `${messageOf(cause).replace(/\.?$/, ".")} ${FIRST_POD} may have the backup already, so the other sequencers and the nodes stay stopped. Restore again to finish.`,
    { cause },
  );

async function startFirstSequencer(context: BackupContext, sequencers: Workload): Promise<void> {
  const { kube, namespace } = context;
  await remove(context, resources.leases, LEASE);
  await resize(context, sequencers, 1);
  context.log(`starting ${FIRST_POD}`);
  await until(`${FIRST_POD} to lead`, async () => {
    const lease = await kube.get(resources.leases, LEASE, { namespace }).catch(ifFound);
    return lease?.spec?.holderIdentity === FIRST_POD;
  });
}

/** Resolves once the object is gone. */
async function remove<T extends KubeObject>(
  context: BackupContext,
  kind: Resource<T>,
  name: string,
  gracePeriodSeconds?: number,
): Promise<void> {
  const { kube, namespace } = context;
  await kube
    .delete(kind, name, { namespace, ...(gracePeriodSeconds !== undefined && { gracePeriodSeconds }) })
    .catch(ifFound);
  await until(`${name} to be gone`, async () => !(await kube.get(kind, name, { namespace }).catch(ifFound)));
}

/** Deletes all volume claims except that of the first sequencer, which has the backup. */
async function removeClaims(context: BackupContext, statefulSet: StatefulSet): Promise<void> {
  if (!statefulSet.spec?.volumeClaimTemplates?.length) return;
  const claimPrefix = nameOf(claimOf(statefulSet)).replace(/\d+$/, "");
  const { items } = await context.kube.list(claims, { namespace: context.namespace });
  const claimNames = items
    .map(nameOf)
    .filter((name) => name.startsWith(claimPrefix) && /^\d+$/.test(name.slice(claimPrefix.length)));
  const obsolete = claimNames.filter((name) => nameOf(statefulSet) !== SEQUENCERS || name !== `${claimPrefix}0`);
  await Promise.all(obsolete.map((name) => remove(context, claims, name)));
}

/** Writes the backup to the first sequencer's volume, using a temporary pod. */
async function restoreVolume(
  context: BackupContext,
  statefulSet: StatefulSet,
  file: string,
  disk: Disk,
): Promise<LastBlock> {
  const { kube, namespace } = context;
  const restorer = volumePodOf(statefulSet, "mojave-restore");
  const name = nameOf(restorer);
  await kube.create(claims, claimOf(statefulSet), { namespace }).catch(ignoreExisting);
  // An interrupted restore may have left its pod.
  await remove(context, resources.pods, name, 0);
  await kube.create(resources.pods, restorer, { namespace });
  try {
    await untilRunning(context, name);
    context.log(`restoring ${nameOf(statefulSet)}-0`);
    const command = ["mojave-sequencer", "restore", "--replace", "--id", `${nameOf(statefulSet)}-0`];
    const input = createReadStream(file);
    const { mayBeReplaced } = disk;
    // If the connection breaks, the command may still succeed.
    disk.mayBeReplaced = true;
    const { code, stdout, stderr } = await readOutput(context, { name, container: CONTAINER }, command, input);
    if (code === 0) return JSON.parse(stdout) as LastBlock;
    disk.mayBeReplaced = mayBeReplaced;
    throw new MojaveError("invalid", `The backup was not restored: ${stderr.trim()}`);
  } finally {
    await remove(context, resources.pods, name, 0);
  }
}
