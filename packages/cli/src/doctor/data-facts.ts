import { nameOf } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { findAgent } from "../backups/agent.ts";
import { getCurrent, namespaceOf, objectsOf, ofKind, type SystemDeployment } from "../deployment/deployment.ts";
import { isClaimOf } from "../namespaces/installed.ts";
import { ignoring, persistentVolumes } from "../objects/objects.ts";
import type { DataFacts } from "./types.ts";

/** What the user may not read is left out. */
export async function inspectData(deployment: SystemDeployment): Promise<DataFacts> {
  const { kube, system } = deployment;
  const namespace = namespaceOf(deployment);
  const unread = ignoring("forbidden", "not-found");
  const sets = ofKind(deployment, "StatefulSet").map((item) => getCurrent<StatefulSet>(deployment, item).catch(unread));
  const statefulSets = (await Promise.all(sets)).filter((set) => set !== undefined);
  const listed = ofKind(deployment, "PersistentVolumeClaim").map(({ object }) => nameOf(object));
  const isOwn = (claim = ""): boolean => listed.includes(claim) || isClaimOf(objectsOf(deployment), claim);
  const unretainedVolumes = ((await kube.list(persistentVolumes).catch(unread))?.items ?? [])
    .filter(({ spec }) => spec?.claimRef?.namespace === namespace && isOwn(spec.claimRef.name))
    .filter(({ spec }) => spec?.persistentVolumeReclaimPolicy === "Delete")
    .map(nameOf);
  const hasAgent = await findAgent(deployment).then(Boolean, unread);
  return {
    namespace,
    statefulSets,
    unretainedVolumes,
    lacksBackups: system.backupAgent !== undefined && hasAgent === false,
  };
}
