/** What `coracle status` says about members whose disks are older than their witness says, or empty. */
import { type MissingData, parseWitnessReport, WITNESS_PATH, type WitnessReport } from "@coracle/base/integrity";
import { type KubeClient, nameOf } from "@coracle/kube";
import type { BackupStatus } from "./backups/status.ts";
import type { DataPod } from "./data-pods.ts";
import { namespaceOf, refOf, type SystemDeployment } from "./deployment.ts";
import type { Details } from "./details.ts";
import { type ClusterRef, coracleCommand, kubectlCommand, targetFlags } from "./hints.ts";
import { getFromPod } from "./metrics.ts";

export interface MemberWitness extends WitnessReport {
  readonly member: string;
}

/** Data that no running member has. */
export interface DataLoss {
  /** The members that wait for it. */
  readonly members: readonly string[];
  readonly restore: string;
  /** Undefined if the system can't go on without the data. */
  readonly accept?: string;
}

/** Leaves out the members that don't answer, and those of systems or releases without a witness. */
export async function witnessesOf(kube: KubeClient, pods: readonly DataPod[]): Promise<MemberWitness[]> {
  const answers = pods.map(async ({ pod, port }) => {
    const report = parseWitnessReport(await getFromPod(kube, pod, port, WITNESS_PATH).catch(() => undefined));
    return report ? [{ ...report, member: nameOf(pod) }] : [];
  });
  return (await Promise.all(answers)).flat();
}

export function witnessReason(members: readonly MemberWitness[], name: string): string | undefined {
  const reasons = members.find(({ member }) => member === name)?.missing.map(({ reason }) => reason) ?? [];
  return reasons.length > 0 ? `serves nobody: ${[...new Set(reasons)].join("; ")}` : undefined;
}

export function witnessWarnings(members: readonly MemberWitness[]): string[] {
  const [first, ...others] = members.filter(({ problem }) => problem !== undefined);
  if (!first) return [];
  const names = [first, ...others].map(({ member }) => member).join(", ");
  return [
    `A loss of all disks may go unnoticed: ${names} can't use the ConfigMap ${first.configMap}: ${first.problem}`,
  ];
}

interface Commands {
  /** `coracle restore SYSTEM`, with the flags that select the installation. */
  readonly restore: string;
  /** `kubectl`, with the flags that select the cluster and the namespace. */
  readonly kubectl: string;
  /** Whether the archive is encrypted. */
  readonly needsKey?: boolean;
}

export const commandsFor = (
  deployment: SystemDeployment,
  clusterRef: ClusterRef,
  backups: BackupStatus | undefined,
): Commands => ({
  needsKey: backups !== undefined && "keys" in backups,
  restore: `${coracleCommand(clusterRef.home)} restore ${deployment.system.name}${targetFlags(refOf(clusterRef, deployment))}`,
  kubectl: `${kubectlCommand(clusterRef)} -n ${namespaceOf(deployment)}`,
});

/** Undefined while waiting helps. `isAnyReady` covers members that have no witness to report on. */
export function dataLossOf(
  members: readonly MemberWitness[],
  isAnyReady: boolean,
  commands: Commands,
): DataLoss | undefined {
  const [{ kubectl }, restore] = [commands, restoreCommand(commands)];
  if (members.some(({ lease }) => lease !== undefined)) return lossOfShards(members, { kubectl, restore });
  const isLost = ({ record, isOnlyCopy, consent }: MissingData): boolean =>
    consent !== undefined &&
    (isOnlyCopy || (!isAnyReady && members.every(({ missing }) => missing.some((each) => each.record === record))));
  const waiting = members.filter(({ missing }) => missing.some(isLost));
  const [first] = waiting;
  if (!first) return undefined;
  const lost = waiting.flatMap(({ missing }) => missing.filter(isLost));
  const names = waiting.map(({ member }) => member);
  const isOwnDataOnly = lost.every(({ isOnlyCopy }) => isOnlyCopy);
  const consents = [...new Set(lost.map(({ consent }) => consent))].join(" ");
  return {
    members: names,
    restore: isOwnDataOnly ? names.map((name) => `${restore} --only ${name}`).join(" && ") : restore,
    accept: `${kubectl} annotate --overwrite configmap ${first.configMap} ${consents}`,
  };
}

/** A member with a Lease reports a loss only while it has no primary with the data, so no readiness needs to be asked. */
function lossOfShards(members: readonly MemberWitness[], { kubectl, restore }: Commands): DataLoss | undefined {
  const leases = [...new Set(members.map(({ lease }) => lease))];
  const lost = leases
    .map((name) => members.filter(({ lease }) => lease === name))
    .filter((shard) => shard.every(({ missing }) => missing.some(({ consent }) => consent !== undefined)));
  if (lost.length === 0) return undefined;
  const namesIn = (shard: readonly MemberWitness[]) => shard.map(({ member }) => member);
  const accept = (shard: readonly MemberWitness[]): string => {
    const missing = shard.flatMap((each) => each.missing);
    // Members that have some of the data go on with that. Only if none has any do they begin anew.
    const chosen = missing.find(({ needsRestart }) => !needsRestart) ?? missing[0];
    const annotate = `${kubectl} annotate --overwrite lease ${shard[0]?.lease} ${chosen?.consent}`;
    return chosen?.needsRestart ? `${annotate} && ${kubectl} delete pod ${namesIn(shard).join(" ")}` : annotate;
  };
  const ofShards = lost.map(([first]) => `${restore} --shard ${first?.shard}`);
  return {
    members: lost.flatMap(namesIn),
    restore: lost.length === leases.length ? restore : ofShards.join(" && "),
    accept: lost.map(accept).join(" && "),
  };
}

export const dataLossLines = ({ members, restore, accept }: DataLoss): string[] => [
  "Data is missing",
  `  The disks of ${members.join(", ")} are empty or old, and no running member has what they lack.`,
  "  First wait for members that are down or starting, and look for the old volumes: they may have it.",
  `  To restore the newest backup: ${restore}`,
  ...(accept ? [`  To go on without that data instead: ${accept}`] : []),
];

/** For a system whose members say `needsRestore` in their details. Undefined while any of them does not need one. */
export function reportedLossOf(
  pods: readonly { readonly name: string; readonly details?: Details }[],
  commands: Commands,
): DataLoss | undefined {
  const members = pods.filter(({ details }) => details?.needsRestore !== undefined);
  if (members.length === 0 || !members.every(({ details }) => details?.needsRestore)) return undefined;
  return { members: members.map(({ name }) => name), restore: restoreCommand(commands) };
}

const restoreCommand = ({ restore, needsKey }: Commands): string =>
  needsKey ? `${restore} --backup-key backup.key` : restore;
