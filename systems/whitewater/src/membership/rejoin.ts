/** Decides what a pod does before it takes part again, if its disk already belongs to a cluster. */
import type { InitialCluster, PodReport } from "./types.ts";

export type RejoinDecision =
  | { readonly kind: "start" }
  /** The cluster has removed this member. Its disk must be emptied, and then asks to join as a new one. */
  | { readonly kind: "rejoin" }
  | { readonly kind: "refuse"; readonly reason: string };

/**
 * `reports` are those of one round, without this pod's own. The pod may start even if nobody answers, because all
 * members may be starting at the same time.
 */
export function decideRejoin(ownCluster: InitialCluster, reports: readonly PodReport[]): RejoinDecision {
  const clusters = reports.flatMap(({ cluster }) => (cluster ? [cluster] : []));
  const ownClusterReports = clusters.filter(({ clusterId }) => clusterId === ownCluster.clusterId);
  if (ownClusterReports.some(({ you: status }) => status === "removed" || status === "absent"))
    return { kind: "rejoin" };
  const [foreign] = clusters.filter(({ clusterId }) => clusterId !== ownCluster.clusterId);
  if (ownClusterReports.length > 0 || !foreign) return { kind: "start" };
  return {
    kind: "refuse",
    reason:
      `This disk belongs to cluster ${ownCluster.clusterId}, but the peers form cluster ${foreign.clusterId}. Nothing was changed. ` +
      "If the data on this disk is not needed, delete this pod's claim and then the pod: it joins the peers with an empty disk.",
  };
}
