/** Says when Helm or Git would undo `coracle scale`. Pure. */
import type { ObjectMeta } from "kubernetes-types/meta/v1.js";
import { managerOf } from "./installations/manager.ts";

export interface ScaledTo {
  readonly shards: number;
  /** Only if the user chose it. */
  readonly membersPerShard?: number | undefined;
}

/** Takes the metadata of the first StatefulSet. Undefined if no such tool manages it. */
export function scaleWarning(metadata: ObjectMeta, { shards, membersPerShard }: ScaledTo): string | undefined {
  const owner = managerOf({ metadata });
  if (owner === undefined) return undefined;
  const isChart = metadata.labels?.["app.kubernetes.io/managed-by"] === "Helm";
  const members = membersPerShard ? ` and sharding.membersPerShard=${membersPerShard}` : "";
  const remedy = isChart
    ? `Set sharding.shards=${shards}${members} in its values too.`
    : `Set SHARDS to ${shards} in Git too, with MEMBERS_PER_SHARD and the replicas.`;
  const isAppliedByHelm = metadata.managedFields?.some(
    ({ manager, operation }) => manager === "helm" && operation === "Apply",
  );
  const conflict = isAppliedByHelm ? " For another number, helm upgrade then needs --force-conflicts once." : "";
  return `Warning: this store is managed by ${owner}, whose next upgrade or sync may undo this.\n${remedy}${conflict}`;
}
