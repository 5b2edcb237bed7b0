import type { BackupContext } from "@coracle/backup";
import { ifFound, isPodReady } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { backupModuleOf } from "../deployment/backup-context.ts";
import { getCurrent, ofKind, podsOf, type SystemDeployment } from "../deployment/deployment.ts";

/** Whether a pod serves the system's data, so that it can be read. */
export async function hasReadyMember(deployment: SystemDeployment, context: BackupContext): Promise<boolean> {
  const module = await backupModuleOf(deployment.system);
  return module?.hasReadyMember ? module.hasReadyMember(context) : areAllReady(deployment);
}

/**
 * Without the module's word, a member can't be told from a sidecar. An interrupted restore leaves StatefulSets without
 * replicas, while other pods stay ready.
 */
async function areAllReady(deployment: SystemDeployment): Promise<boolean> {
  const pods = await podsOf(deployment);
  const sets = await Promise.all(
    ofKind(deployment, "StatefulSet").map((item) => getCurrent<StatefulSet>(deployment, item).catch(ifFound)),
  );
  return pods.length > 0 && pods.every(isPodReady) && sets.every((set) => set?.spec?.replicas !== 0);
}
