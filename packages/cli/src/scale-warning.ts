/** Says when Helm or Git would undo `coracle scale`, judging by the marks that each tool leaves on its objects. Pure. */
import type { ObjectMeta } from "kubernetes-types/meta/v1.js";

export interface ScaledTo {
  readonly shards: number;
  /** Only if the user chose it. */
  readonly membersPerShard?: number | undefined;
}

/** A label or annotation whose value begins with the owner's name. Helm comes last, since Flux runs it. */
const OWNERS = [
  ["helm.toolkit.fluxcd.io/name", "Flux's HelmRelease", "upgrade or drift correction"],
  ["kustomize.toolkit.fluxcd.io/name", "Flux's Kustomization", "reconciliation"],
  ["argocd.argoproj.io/tracking-id", "Argo CD's application", "sync"],
  ["argocd.argoproj.io/instance", "Argo CD's application", "sync"],
  ["meta.helm.sh/release-name", "The Helm release", "upgrade or rollback"],
] as const;

/** Takes the metadata of the first StatefulSet. Undefined if no such tool manages it. */
export function scaleWarning(metadata: ObjectMeta, { shards, membersPerShard }: ScaledTo): string | undefined {
  const marks = { ...metadata.labels, ...metadata.annotations };
  const isChart = marks["app.kubernetes.io/managed-by"] === "Helm";
  const threat = threatOf(marks, metadata, isChart);
  if (threat === undefined) return undefined;
  const members = membersPerShard ? ` and sharding.membersPerShard=${membersPerShard}` : "";
  const remedy = isChart
    ? `Set sharding.shards=${shards}${members} in its values too.`
    : `Set SHARDS to ${shards} in Git too, with MEMBERS_PER_SHARD and the replicas.`;
  const isAppliedByHelm = metadata.managedFields?.some(
    ({ manager, operation }) => manager === "helm" && operation === "Apply",
  );
  const conflict = isAppliedByHelm ? " For another number, helm upgrade then needs --force-conflicts once." : "";
  return `Warning: ${threat} may undo this.\n${remedy}${conflict}`;
}

function threatOf(marks: Readonly<Record<string, string>>, { managedFields = [] }: ObjectMeta, isChart: boolean) {
  for (const [key, owner, event] of OWNERS) {
    const name = marks[key]?.split(":")[0];
    if (name) return `${owner} ${name} manages this store, and its next ${event}`;
  }
  // Before version 3, Argo CD's default mark is a label that every chart has.
  if (managedFields.some(({ manager }) => manager?.startsWith("argocd")))
    return "Argo CD manages this store, and its next sync";
  return isChart ? "This store was rendered from a chart, and applying that again" : undefined;
}
