/** Which pods of a system report on their stored data, and at which port. */
import type { Pod } from "kubernetes-types/core/v1.js";

/** `coracle.integrity` in a package.json. The pods run `monitorIntegrity` of `@coracle/pod`. */
export type IntegrityRule = PortRule | readonly PortRule[];

interface PortRule {
  /** A number, or the name of a container's port. */
  readonly port: number | string;
  /** Default: all pods that mount a PVC. */
  readonly labels?: Readonly<Record<string, string>>;
}

export interface DataPod {
  readonly pod: Pod;
  readonly port: number;
}

export function dataPodsOf(rule: IntegrityRule | undefined, pods: readonly Pod[]): DataPod[] {
  return pods.flatMap((pod) => {
    const [port] = [rule ?? []].flat().flatMap((each) => (selects(each, pod) ? (portOf(each, pod) ?? []) : []));
    return port === undefined ? [] : { pod, port };
  });
}

function selects({ labels }: PortRule, { metadata, spec, status }: Pod): boolean {
  // An evicted pod stays listed beside its successor.
  if (status?.phase === "Failed" && metadata?.ownerReferences?.[0]?.kind === "ReplicaSet") return false;
  if (metadata?.ownerReferences?.some(({ kind }) => kind === "Job")) return false;
  return labels
    ? Object.entries(labels).every(([key, value]) => metadata?.labels?.[key] === value)
    : (spec?.volumes ?? []).some((volume) => volume.persistentVolumeClaim);
}

const portOf = ({ port }: PortRule, { spec }: Pod): number | undefined =>
  typeof port === "number"
    ? port
    : spec?.containers.flatMap(({ ports = [] }) => ports).find(({ name }) => name === port)?.containerPort;
