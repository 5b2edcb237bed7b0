/** Empties the volumes of the pods that copy from the restored sequencer. */
import {
  type BackupContext,
  claimOf,
  moveAside,
  removeFolder,
  removeObject,
  volumePodOf,
  withPod,
} from "@coracle/backup";
import { nameOf, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { CONTAINER, SEQUENCERS } from "../backup/context.ts";
import { MojaveError, messageOf } from "../errors.ts";
import { ownName } from "../names.ts";

export const RESTORE_POD_APP = "mojave-restore";
/** On a PVC with data that a restore has set aside, so that later restores do not delete it. */
const KEPT_ANNOTATION = "coracle.dev/has-kept-data";

const claims = resources.persistentVolumeClaims;

export const datadirIn = (name: string) => ({ pod: { name, container: CONTAINER }, dir: "ETHREX_DATADIR" });

/**
 * Deletes the PVCs, except the first sequencer's, which has the backup, and those of sequencers with unsaved data.
 * Resolves with where that data is.
 */
export async function emptyVolumes(context: BackupContext, set: StatefulSet, isUnsaved: boolean): Promise<string[]> {
  if (!set.spec?.volumeClaimTemplates?.length) return [];
  const prefix = nameOf(claimOf(set)).replace(/\d+$/, "");
  const isSequencer = nameOf(set) === ownName(context, SEQUENCERS);
  const obsolete: string[] = [];
  const setAside: string[] = [];
  for (const claim of (await context.kube.list(claims, { namespace: context.namespace })).items) {
    const ordinal = nameOf(claim).slice(prefix.length);
    if (!nameOf(claim).startsWith(prefix) || !/^\d+$/.test(ordinal) || (isSequencer && ordinal === "0")) continue;
    const mayHaveLastCopy = isUnsaved || claim.metadata?.annotations?.[KEPT_ANNOTATION] !== undefined;
    if (isSequencer && mayHaveLastCopy && claim.status?.phase === "Bound")
      setAside.push(...(await emptyDatadir(context, set, Number(ordinal), isUnsaved)));
    else obsolete.push(nameOf(claim));
  }
  await Promise.all(obsolete.map((name) => removeObject(context, claims, name)));
  return setAside;
}

async function emptyDatadir(context: BackupContext, set: StatefulSet, ordinal: number, isUnsaved: boolean) {
  const { kube, namespace } = context;
  const claim = nameOf(claimOf(set, ordinal));
  const advice = `If its disk is lost, run: kubectl delete pvc -n ${namespace} ${claim}`;
  context.log(`keeping the former data on the PVC ${claim}`);
  try {
    return await withPod(context, volumePodOf(set, ownName(context, RESTORE_POD_APP), ordinal), async (name) => {
      await kube.patch(claims, claim, { metadata: { annotations: { [KEPT_ANNOTATION]: "true" } } }, { namespace });
      const { all } = await (isUnsaved ? moveAside : removeFolder)(context, datadirIn(name));
      return all.map((dir) => `${nameOf(set)}-${ordinal}:${dir}`);
    });
  } catch (cause) {
    const problem = `The PVC ${claim} may have the last copy of blocks or keys, so it was not deleted.`;
    throw new MojaveError("refused", `${problem} ${advice}\n${messageOf(cause)}`, { cause });
  }
}
