/** Turns what is known about pods into the records that the dashboard shows as cards. Pure. */
import { selects } from "@coracle/drill";
import { type ShardsReport, shardOfPod } from "@coracle/kube/shards";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { NetworkPolicy } from "kubernetes-types/networking/v1.js";
import type { BackupStatus } from "../backups/status.ts";
import { type Details, detailCellsOf } from "../connection/details.ts";
import type { Roles } from "../deployment/roles.ts";
import type { System } from "../deployment/systems.ts";
import type { FaultReport } from "../faults/faults.ts";
import { type DataStatus, dataReason } from "../integrity/status.ts";
import { whyNotReady } from "../readiness/why-not-ready.ts";
import { summarizePod } from "../status/summary.ts";
import { actions } from "./actions.ts";
import type { FaultRow, PodRow } from "./protocol.ts";

/** What the pods report about themselves, as opposed to what the Kubernetes API knows. */
export interface PodReports {
  readonly roles: Roles;
  readonly details: ReadonlyMap<string, Details>;
  /** Only of pods that are not ready. */
  readonly data?: readonly DataStatus[];
  readonly backups?: BackupStatus | undefined;
  readonly shards?: ShardsReport | undefined;
}

export function podRow(
  pod: Pod,
  system: System | undefined,
  reports: PodReports,
  partitionPolicies: readonly NetworkPolicy[],
): PodRow {
  const { phase, details, ...line } = summarizePod(reports.roles, reports.details, pod);
  const { role, details: rule } = system ?? {};
  const titles = Object.keys(rule?.columns ?? {});
  const cells = rule ? detailCellsOf(rule, details) : [];
  const why = whyNotReady(pod, dataReason(reports.data ?? [], pod)) ?? (line.ready ? undefined : phase);
  return {
    ...line,
    ...(why !== undefined && { why }),
    leads: role?.leader !== undefined && line.role === role.leader,
    facts: [
      ...shardFacts(pod, reports.shards),
      ...titles.map((title, n) => [title, cells[n] ?? ""] as const).filter(([, value]) => value !== ""),
    ],
    isCut: partitionPolicies.some((policy) => isIsolatedBy(policy, pod)),
  };
}

function shardFacts(pod: Pod, report: ShardsReport | undefined): PodRow["facts"] {
  const row = report?.shards.find(({ shard }) => shard === shardOfPod(pod));
  return row ? Object.entries({ SHARD: String(row.shard), SLOTS: String(row.slots) }) : [];
}

/** The NetworkPolicies of faults and drills. They select the pods that are cut off. */
export const isPartitionPolicy = ({ metadata }: NetworkPolicy): boolean =>
  /^(fault-|coracle-drill-isolation$)/.test(metadata?.name ?? "");

const isIsolatedBy = ({ metadata, spec }: NetworkPolicy, pod: Pod): boolean =>
  metadata?.namespace === pod.metadata?.namespace && selects(spec?.podSelector ?? {}, pod);

/** Undefined for a fault that is over. */
export function faultRow({ id, spec, status }: FaultReport): FaultRow | undefined {
  if (status?.phase !== "Active") return undefined;
  const start = Date.parse(status.startTime ?? "");
  return {
    name: id,
    title: actions.find(({ kind }) => kind === spec.kind)?.state ?? spec.kind,
    affected: status.affected ?? [],
    ...(spec.durationMs !== undefined && start > 0 && { until: start + spec.durationMs }),
  };
}
