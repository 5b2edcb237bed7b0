/** Keeps a shard's StatefulSet while it may own hash slots, and removes it once no release has it. Pure. */
import { shardOfStatefulSet } from "@coracle/kube/shards";
import { type Action, normal } from "./actions.ts";
import type { MemberSet } from "./members.ts";

type Texts = Readonly<Record<string, string>>;

export interface ShardState {
  readonly isInOneStatefulSet: boolean;
  /** With fewer pods in all, slots may be unavailable. Infinite while the members don't know. */
  readonly minReplicas: number;
  /** How many shards own slots, or are to get some. */
  readonly needed: number;
  /** How many shards the release has pods for. Infinite for manifests that don't say. */
  readonly installed: number;
}

/** From the annotations of shard 0's Lease, and the ConfigMap. Whatever is unknown counts as needed. */
export function shardStateOf(lease: Texts | undefined, settings: Texts): ShardState {
  const count = (text: string | undefined): number => Number(text) || Number.POSITIVE_INFINITY;
  const members = Number(lease?.["coracle.dev/members-per-shard"]);
  const isUnsharded = lease !== undefined && !members;
  const minReplicas = isUnsharded ? 0 : count(lease?.["coracle.dev/min-replicas"]);
  return {
    isInOneStatefulSet: members > 0 && lease?.["coracle.dev/statefulset-per-shard"] !== "true",
    minReplicas,
    needed: Math.max(1, Math.ceil(minReplicas / (members || 1)), Number(settings.SHARDS) || 0),
    installed: count(settings.INSTALLED_SHARDS),
  };
}

/** Longer than a kubelet takes to update a mounted ConfigMap. Until then, a member may act on a former setting. */
const SETTLE_MS = 120_000;

/**
 * Upgrades and rollbacks read this from the live object, and `helm uninstall` from the manifest. So only the former
 * spare a StatefulSet that gets it here. Argo CD spares it also when the Application is deleted.
 */
const RESOURCE_POLICY = "helm.sh/resource-policy";

/** Only a chart's shards, and only if deleting the first StatefulSet by mistake would leave their PVCs. */
const canBeOwned = ({ object }: MemberSet, { installed }: ShardState): boolean =>
  Number.isFinite(installed) && object.spec?.persistentVolumeClaimRetentionPolicy?.whenDeleted !== "Delete";

/**
 * Such a shard needs neither that annotation nor an owner. And Argo CD takes an object with an owner for a child, whose
 * changes don't renew the Application's health.
 */
function isKeptByArgoCd({ object }: MemberSet): boolean {
  const { annotations = {}, managedFields = [] } = object.metadata ?? {};
  // Before 3.0, it tracks by a label that the chart sets too.
  const isTracked =
    "argocd.argoproj.io/tracking-id" in annotations ||
    managedFields.some(({ manager }) => manager === "argocd-controller");
  const isSpared = annotations["argocd.argoproj.io/sync-options"]?.includes("Prune=false") ?? false;
  return isTracked && isSpared && !("meta.helm.sh/release-name" in annotations);
}

const patchMetadata = (set: MemberSet, metadata: object): Action[] => [{ do: "patch", set, patch: { metadata } }];

/** `unchangedMs`: for how long the state has been the same. */
export function planShard(first: MemberSet, set: MemberSet, state: ShardState, unchangedMs: number): Action[] {
  const shard = shardOfStatefulSet(first.name, set.name);
  if (!shard) return [];
  const { annotations, ownerReferences = [] } = set.object.metadata ?? {};
  const [isNeeded, isInstalled] = [shard < state.needed, shard < state.installed];
  const isLeftToArgoCd = isInstalled && isKeptByArgoCd(set);
  const shouldKeep = isNeeded && !isLeftToArgoCd;
  if (shouldKeep !== (annotations?.[RESOURCE_POLICY] === "keep"))
    return patchMetadata(set, { annotations: { [RESOURCE_POLICY]: shouldKeep ? "keep" : null } });
  if (isLeftToArgoCd) {
    const isOwnedByFirst = ownerReferences.length === 1 && ownerReferences[0]?.uid === first.object.metadata?.uid;
    return isOwnedByFirst ? patchMetadata(set, { ownerReferences: null }) : [];
  }
  if (ownerReferences.length === 0 && (!isInstalled || canBeOwned(set, state))) {
    // So it goes with the first StatefulSet, even if the uninstall spares it or no longer knows it.
    const owner = { apiVersion: "apps/v1", kind: "StatefulSet", name: first.name, uid: first.object.metadata?.uid };
    return patchMetadata(set, { ownerReferences: [owner] });
  }
  if (isInstalled) return [];
  if (isNeeded || unchangedMs < SETTLE_MS) {
    const event = normal("ShardKept", `The release no longer has ${set.name}. It stays until its slots have moved.`);
    return [{ do: "report", set, event }];
  }
  return [{ do: "delete-set", set, event: normal("ShardRemoved", `${set.name} owns no slots. Its PVCs stay.`) }];
}
