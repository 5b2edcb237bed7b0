/** What `up` and `status` show about a system: its pods and their roles, its addresses, and commands to try next. */

import type { SuccessionStatus } from "@coracle/backup/archive";
import { type BridgeHealth, healthLines } from "@coracle/bridge";
import { isTranslated, reach } from "@coracle/cluster/ports";
import { isPodReady, nameOf } from "@coracle/kube";
import { type ShardsReport, shardOfPod } from "@coracle/kube/shards";
import type { Pod } from "kubernetes-types/core/v1.js";
import { restoreJobWarnings } from "../backups/jobs.ts";
import { type StandbyReport, standbyLines, successionLines, titleSuffixOf } from "../backups/standby-status.ts";
import { type BackupStatus, backupLines, backupStatusOf } from "../backups/status.ts";
import { officialConfig } from "../connection/connect.ts";
import { dataPodsOf } from "../connection/data-pods.ts";
import { type Details, type DetailsRule, detailCellsOf, detailsOf } from "../connection/details.ts";
import { metricWarningsOf } from "../connection/metrics.ts";
import { namespaceOf, podsOf, refOf, releaseOf, type SystemDeployment } from "../deployment/deployment.ts";
import { isLeader, type Roles, rolesOf } from "../deployment/roles.ts";
import { aligned, type ClusterRef, coracleCommand, kubectlCommand, targetFlags } from "../hints.ts";
import { titleOf } from "../installations/labels.ts";
import { secretReader } from "../installations/secrets.ts";
import { type DataStatus, dataLines, dataReason, dataStatusOf } from "../integrity/status.ts";
import { witnessesOf } from "../integrity/witnesses.ts";
import { unmadePodLines } from "../readiness/unmade-pods.ts";
import { missingParts } from "../readiness/wait.ts";
import { whyNotReady } from "../readiness/why-not-ready.ts";
import { type Release, releaseLine, releasesOf } from "../releases.ts";
import { shardLines, shardsOf } from "../shards.ts";
import { spreadWarningsOf } from "../spread/status.ts";
import { oldStoreWarnings } from "../standby/old-store.ts";
import { table } from "../terminal/format-table.ts";
import { mainAddressOf, type ServiceAddress, serviceAddresses } from "./addresses.ts";
import { whatToDoLines } from "./advice.ts";
import { staleLeaseWarnings, unusedClaimWarnings } from "./leftovers.ts";
import { type Recovery, recoveryOf } from "./recovery.ts";
import { rolloutWarningsOf } from "./rollout-status.ts";
import { starvedWarnings } from "./starved.ts";
import { commandsFor, dataLossLines, witnessReason, witnessWarnings } from "./witness.ts";

export interface PodSummary {
  readonly name: string;
  readonly namespace: string;
  readonly ready: boolean;
  readonly phase: string;
  /** Why the pod is not ready, as words that follow its name. */
  readonly reason?: string | undefined;
  readonly role: string;
  readonly shard?: number | undefined;
  readonly restarts: number;
  readonly address: string;
  /**
   * Only set if `address` is a name for ports of 127.0.0.1: where the user's programs reach the pod's first port, as
   * `host:port`. Empty if nothing listens.
   */
  readonly reachedAt?: string;
  readonly node: string;
  /** The output of the system's own command about this pod. */
  readonly details?: Details;
}

export interface Summary extends Recovery {
  readonly system: string;
  /** Only if it is not named after the system. */
  readonly installation?: string;
  /** What commands need as `--release`, if anything. */
  readonly release?: string | undefined;
  readonly namespaces: readonly string[];
  readonly ready: number;
  readonly pods: readonly PodSummary[];
  /** Why workloads can't make their pods. */
  readonly unmadePods?: readonly string[];
  readonly addresses: readonly ServiceAddress[];
  readonly tryNext: readonly string[];
  /** Which details of the pods are shown as columns. */
  readonly details?: DetailsRule;
  /** Optional parts that are missing, and what this means. */
  readonly missing: readonly string[];
  /** Whether a pod leads. Only set for systems that need a leader. */
  readonly hasLeader?: boolean;
  readonly bridge?: BridgeHealth;
  readonly shards?: ShardsReport;
  /** What the members' scrubbers have found. */
  readonly data?: readonly DataStatus[];
  readonly backups?: BackupStatus;
  /** Set while it is a standby. It has no `backups` then. */
  readonly standby?: StandbyReport;
  /** Set if a standby has taken its place, or it began as one. */
  readonly succession?: SuccessionStatus;
  /** Only for built-in systems. There are several during an upgrade. */
  readonly releases?: readonly Release[];
  /** What the pods list as `warnings` in their details, what one failure would stop, and what earlier installations have left. */
  readonly warnings?: readonly string[];
}

export async function summarize(deployment: SystemDeployment, clusterRef: ClusterRef): Promise<Summary> {
  const found = await podsOf(deployment);
  const roles = await rolesOf(deployment, found, clusterRef);
  const rule = deployment.system.details;
  const details = await detailsOf(rule, found, { kube: deployment.kube, config: () => officialConfig(clusterRef) });
  const dataPods = dataPodsOf(deployment.system.integrity, found);
  const [shards, data, witnesses, backups, spreadWarnings, metricWarnings] = await Promise.all([
    shardsOf(deployment, found),
    dataStatusOf(deployment.kube, dataPods),
    witnessesOf(deployment.kube, dataPods),
    backupStatusOf(deployment),
    spreadWarningsOf(deployment, found, clusterRef),
    rule && "metricsPort" in rule ? metricWarningsOf(rule, found, deployment.kube) : [],
  ]);
  const commands = commandsFor(deployment, clusterRef, backups);
  const pods = found.map((pod) => ({
    ...summarizePod(roles, details, pod),
    reason: whyNotReady(pod, dataReason(data, pod) ?? witnessReason(witnesses, nameOf(pod))),
    ...(shards && { shard: shardOfPod(pod) }),
  }));
  const observed = { pods: dataPods, reports: data, witnesses, shards, details: pods };
  const recovery = await recoveryOf(deployment, clusterRef, commands, observed);
  const { dataLoss } = recovery;
  const isServing = pods.some(({ ready }) => ready);
  const addresses = await serviceAddresses(deployment, isServing && clusterRef.context === undefined);
  const { tryNext, tryElsewhere, role, switchover } = deployment.system;
  const bridge = worstBridgeHealth(pods);
  const needsLeader = role && (switchover || pods.some((pod) => "service" in role && pod.role !== ""));
  const hasLeader = needsLeader ? pods.some((pod) => isLeader(role, pod.role)) : undefined;
  // The `tryNext` hints require the embedded cluster. If they contain an address, the cluster must also have been able
  // to open it.
  const address = mainAddressOf(deployment.system, addresses);
  const isReachable = address !== undefined || !tryNext.some((line) => /\{(host|url)\}/.test(line));
  const ofBackups = backupFields(pods.length > 0 || backups?.state !== "standby" ? backups : undefined);
  const forClients =
    clusterRef.context === undefined && isReachable && !(await needsPodCredentials(deployment))
      ? tryNext
      : tryElsewhere;
  const promote = `{coracle} promote ${deployment.system.name}${targetFlags(refOf(clusterRef, deployment))} --dry-run`;
  const isClosed = (ofBackups.succession?.successor ?? ofBackups.succession?.closedReason) !== undefined;
  const isStuck = hasLeader === false && (recovery.advice !== undefined || !ofBackups.standby);
  const needsRecovery = dataLoss !== undefined || isStuck;
  const hints = pods.length === 0 || needsRecovery || isClosed ? [] : ofBackups.standby ? [promote] : forClients;
  return {
    system: deployment.system.name,
    ...(deployment.system.installation && { installation: deployment.installation }),
    release: releaseOf(deployment),
    namespaces: deployment.namespaces,
    ready: pods.filter(({ ready }) => ready).length,
    pods,
    unmadePods: await unmadePodLines(deployment),
    addresses,
    tryNext: aligned(
      usableHints(hints, hasLeader, canSparePod(pods)).map((line) =>
        fillPlaceholders(line, { deployment, pods, address, clusterRef }),
      ),
    ),
    missing: await missingParts(deployment),
    ...(rule && { details: rule }),
    ...(hasLeader !== undefined && { hasLeader }),
    ...(bridge && { bridge }),
    ...(shards && { shards }),
    ...(data.length > 0 && { data }),
    ...recovery,
    ...ofBackups,
    ...(deployment.system.bin && { releases: releasesOf(deployment.system.name, found) }),
    warnings: [
      ...(await oldStoreWarnings(deployment)),
      ...(await restoreJobWarnings(deployment)),
      // A pod does not know the context, and may not know its namespace.
      ...listedIn(pods, "warnings").map((text) =>
        text.replace(/kubectl exec (?!-)/, () => `${kubectlCommand(clusterRef)} exec -n ${deployment.namespaces[0]} `),
      ),
      ...metricWarnings,
      ...starvedWarnings(data),
      ...witnessWarnings(witnesses),
      ...spreadWarnings,
      ...(await rolloutWarningsOf(deployment, found)),
      ...(hasLeader === false && !dataLoss ? await staleLeaseWarnings(deployment, found, clusterRef) : []),
      ...(await unusedClaimWarnings(deployment)),
    ],
  };
}

/** Then only hints that run in a pod work. */
async function needsPodCredentials(deployment: SystemDeployment): Promise<boolean> {
  const { kube, system, secretMounts } = deployment;
  const secret = system.shell && "service" in system.shell ? system.shell.podCredentials : undefined;
  const read = secretReader(kube, namespaceOf(deployment), secretMounts);
  return secret !== undefined && (await Promise.all(secret.keys.map((key) => read(secret.name, key)))).some(Boolean);
}

export function backupFields(backups: BackupStatus | undefined): Pick<Summary, "backups" | "standby" | "succession"> {
  if (backups?.state === "standby") return { standby: backups.standby };
  if (!backups || !("succession" in backups)) return backups ? { backups } : {};
  const { succession, ...others } = backups;
  return { backups: others, ...(succession && { succession }) };
}

/** While any pod is not ready, the loss of another may stop the system. */
export const canSparePod = (pods: readonly Pick<PodSummary, "ready">[]): boolean =>
  pods.length > 1 && pods.every(({ ready }) => ready);

/**
 * Drops hints with `{leader}` while nobody leads, because `fillPlaceholders` would fall back to the first pod, and those
 * that delete a pod if no other can take over.
 */
export const usableHints = (
  hints: readonly string[],
  hasLeader: boolean | undefined,
  hasSpare = true,
): readonly string[] =>
  hints
    .filter((line) => hasSpare || !line.includes(" delete pod "))
    .filter((line) => hasLeader !== false || !line.includes("{leader}"));

/** Merges the pods' views of the bridge: the most waiting transfers, the largest shortfall, and all problems. */
export function worstBridgeHealth(pods: readonly Pick<PodSummary, "details">[]): BridgeHealth | undefined {
  const views = pods.flatMap(({ details }) => (details?.bridge as BridgeHealth | undefined) ?? []);
  const [busiest] = views.toSorted((a, b) => b.waiting - a.waiting);
  const shortfalls = views.flatMap(({ shortfall }) => (shortfall === undefined ? [] : BigInt(shortfall)));
  return (
    busiest && {
      ...busiest,
      ...(shortfalls.length > 0 && { shortfall: String(shortfalls.reduce((a, b) => (a > b ? a : b))) }),
      problems: [...new Set(views.flatMap(({ problems }) => problems))],
    }
  );
}

export function summarizePod(roles: Roles, details: ReadonlyMap<string, Details>, pod: Pod): PodSummary {
  const podDetails = details.get(pod.metadata?.name ?? "");
  return {
    name: pod.metadata?.name ?? "",
    namespace: pod.metadata?.namespace ?? "",
    ready: isPodReady(pod),
    phase: pod.metadata?.deletionTimestamp ? "Terminating" : (pod.status?.phase ?? "Pending"),
    role: roles.get(pod.metadata?.name ?? "") ?? "",
    restarts: Math.max(0, ...(pod.status?.containerStatuses ?? []).map(({ restartCount }) => restartCount)),
    address: pod.status?.podIP ?? "",
    ...(isTranslated(pod.status?.podIP ?? "") && { reachedAt: firstOpenPort(pod) }),
    node: pod.spec?.nodeName ?? "",
    ...(podDetails && { details: podDetails }),
  };
}

function firstOpenPort({ spec, status }: Pod): string {
  const ports = (spec?.containers ?? []).flatMap((container) => container.ports ?? []);
  const [first] = ports.flatMap(({ containerPort }) => reach(status?.podIP ?? "", containerPort) ?? []);
  return first ? `${first.host}:${first.port}` : "";
}

interface SummaryInputs {
  readonly deployment: SystemDeployment;
  readonly pods: readonly PodSummary[];
  readonly address: ServiceAddress | undefined;
  readonly clusterRef: ClusterRef;
}

function fillPlaceholders(line: string, { deployment, pods, address, clusterRef }: SummaryInputs): string {
  const { role } = deployment.system;
  const values: Record<string, string> = {
    coracle: coracleCommand(clusterRef.home),
    kubectl: kubectlCommand(clusterRef),
    leader: (role && pods.find((pod) => isLeader(role, pod.role))?.name) ?? pods[0]?.name ?? "",
    namespace: deployment.namespaces[0] ?? "default",
    host: address?.host ?? "",
    port: String(address?.port ?? ""),
    url: address ? new URL(`http://${address.host}:${address.port}`).origin : "",
  };
  const scope = { namespace: deployment.move?.to, release: deployment.system.installation };
  const env = `{coracle} env${targetFlags({ ...clusterRef, ...scope })}`;
  return line
    .replace("{coracle} env", env)
    .replace(/\{(coracle|kubectl|leader|namespace|host|port|url)\}/g, (_, key: string) => values[key] as string);
}

export function summaryText(summary: Summary): string {
  const withRole = summary.pods.some(({ role }) => role !== "");
  const { details } = summary;
  const columns = Object.keys(details?.columns ?? {});
  const bridgeTitle = summary.hasLeader === false ? "Bridge (may be out of date, since no pod leads)" : "Bridge";
  const withShard = summary.pods.some(({ shard }) => shard !== undefined);
  const titles = [...(withShard ? ["SHARD"] : []), ...(withRole ? ["ROLE"] : []), ...columns];
  const head = ["POD", "READY", "STATUS", ...titles, "RESTARTS", "ADDRESS", "NODE"];
  const rows = summary.pods.map((pod) => [
    pod.name,
    pod.ready ? "yes" : "no",
    pod.phase,
    ...(withShard ? [String(pod.shard ?? "")] : []),
    ...(withRole ? [pod.role] : []),
    ...(details ? detailCellsOf(details, pod.details) : []),
    String(pod.restarts),
    pod.reachedAt ?? pod.address,
    pod.node,
  ]);
  const reasons = summary.pods.flatMap(({ name, reason }) => (reason ? `  ${name} ${reason}` : []));
  reasons.push(...(summary.unmadePods ?? []).map((line) => `  ${line}`));
  const { standby, succession } = summary;
  const connect = standby || succession?.successor || succession?.closedReason ? [] : connectLines(summary.addresses);
  // The shards' own text would advise a restore, which a standby refuses.
  const hasStandbyAdvice = summary.advice?.some(({ problem }) => problem === "standby-disks");
  const showsShards = !standby || (Boolean(summary.shards?.problems.length) && !hasStandbyAdvice);
  // The members of a standby scrub their own files, which are empty. That says nothing about the copies.
  const showsData = !standby || summary.data?.some(({ problem }) => problem);
  const facts = [
    ...(summary.releases?.length ? [releaseLine(summary.releases)] : []),
    ...(summary.data && showsData ? dataLines(summary.data, summary.dataAdvice) : []),
    ...(summary.podlessClaims ? [`PVCs without a pod: ${summary.podlessClaims.join(", ")}`] : []),
    ...(standby ? standbyLines(standby) : []),
    ...(succession ? successionLines(succession) : []),
    ...(summary.backups ? backupLines(summary.backups) : []),
  ];
  return [
    `${titleOf({ ...summary, name: summary.system })}: ${summary.ready}/${summary.pods.length} pods ready in namespace ${summary.namespaces.join(", ")}${titleSuffixOf(summary)}`,
    "",
    table([head, ...rows]),
    ...(reasons.length > 0 ? ["", "Not ready", ...reasons] : []),
    ...(summary.dataLoss ? ["", ...dataLossLines(summary.dataLoss)] : []),
    ...(summary.hasLeader === false && !summary.dataLoss
      ? ["", noLeaderLine(summary), ...listedIn(summary.pods, "problems").map((line) => `  ${line}`)]
      : []),
    ...whatToDoLines(summary.advice),
    ...(facts.length > 0 ? ["", ...facts] : []),
    ...(summary.warnings?.length ? ["", "Warnings", ...summary.warnings.map((line) => `  ${line}`)] : []),
    ...(summary.shards && showsShards ? ["", ...shardLines(summary.shards)] : []),
    ...(summary.bridge ? ["", bridgeTitle, ...healthLines(summary.bridge).map((line) => `  ${line}`)] : []),
    ...(summary.missing.length > 0 ? ["", "Without", ...summary.missing.map((line) => `  ${line}`)] : []),
    ...(connect.length > 0 ? ["", "Connect", ...connect] : []),
    ...(summary.tryNext.length > 0 ? ["", "Try next", ...summary.tryNext.map((line) => `  ${line}`)] : []),
  ].join("\n");
}

/** One line for each Service, with its address, ports and name, and its own ports if they are reached at others. */
function connectLines(addresses: readonly ServiceAddress[]): string[] {
  const addressesByService = new Map<string, [ServiceAddress, ...ServiceAddress[]]>();
  for (const line of addresses) {
    const key = `${line.service} ${line.host}`;
    addressesByService.set(key, [...(addressesByService.get(key) ?? []), line]);
  }
  return [...addressesByService.values()].map((lines) => {
    const [{ service, host }] = lines;
    const servicePorts = lines.flatMap(({ servicePort }) => servicePort ?? []).join(", ");
    return `  ${host}:${lines.map(({ port }) => port).join(", ")}  (${service}${servicePorts && `:${servicePorts}`})`;
  });
}

/** What the pods list in a field of their details, each once. */
const listedIn = (pods: Summary["pods"], field: "problems" | "warnings"): readonly string[] => [
  ...new Set(pods.flatMap(({ details }) => (Array.isArray(details?.[field]) ? details[field].map(String) : []))),
];

const noLeaderLine = ({ system, pods }: Summary): string =>
  pods.some(({ role }) => role === "unknown")
    ? `No pod is known to lead, and not all could be asked. If that lasts, check the settings in ${system}/package.json`
    : `No pod leads at the moment. If that lasts, see: coracle logs ${system}`;
