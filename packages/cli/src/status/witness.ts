/** What `coracle status` says about members whose disks are older than their witness says, or empty. */
import { isOutsideShard } from "@coracle/base/integrity";
import { quoted } from "@coracle/base/quote";
import type { StandbyReport } from "../backups/standby-status.ts";
import type { BackupStatus } from "../backups/status.ts";
import type { Details } from "../connection/details.ts";
import { namespaceOf, refOf, type SystemDeployment } from "../deployment/deployment.ts";
import { WRITTEN_OFF } from "../emergency/groups.ts";
import type { LeftClaim } from "../emergency/types.ts";
import { type ClusterRef, coracleCommand, kubectlCommand, targetFlags } from "../hints.ts";
import { type Consent, consentsFor, type MemberWitness } from "../member-consent.ts";

/** Data that no running member has. */
export interface DataLoss {
  /** The members that wait for it. */
  readonly members: readonly string[];
  /** The pods whose volumes a restored copy waits for. */
  readonly awaits?: readonly string[];
  readonly restore: string;
  /** Set if that has `--delete-old-pvcs`, because it deletes disks with old data. */
  readonly deletesDisks?: true;
  /** Undefined if the system can't go on without the data. */
  readonly acceptLoss?: string;
  /** The same by `kubectl`, without checks or a copy. */
  readonly accept?: string;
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

export interface Commands {
  /** `coracle restore SYSTEM`, with the flags that select the installation. */
  readonly restore: string;
  readonly backup: string;
  readonly acceptLoss: string;
  readonly skipEntry: string;
  readonly scale: string;
  replaceDisk(pod: string): string;
  /** `kubectl`, with the flags that select the cluster and the namespace. */
  readonly kubectl: string;
  readonly hasAgent?: boolean;
  /** Whether a member holds a standby's copy. The agent is no proof: after a promotion it still starts as a standby's. */
  readonly isKnownStandby?: boolean;
  /** Whether the archive is encrypted. */
  readonly needsKey?: boolean;
}

const hasCopy = (standby: StandbyReport): boolean =>
  "members" in standby && standby.members.some(({ index }) => index !== null);

export function commandsFor(deployment: SystemDeployment, clusterRef: ClusterRef, backups?: BackupStatus): Commands {
  const command = (verb: string, ...args: string[]): string =>
    `${coracleCommand(clusterRef.home)} ${verb} ${[deployment.system.name, ...args].map(quoted).join(" ")}${targetFlags(refOf(clusterRef, deployment))}`;
  return {
    needsKey: backups !== undefined && "keys" in backups,
    hasAgent: backups !== undefined && backups.state !== "none",
    isKnownStandby: backups?.state === "standby" && hasCopy(backups.standby),
    restore: command("restore"),
    backup: command("backup"),
    acceptLoss: command("accept-loss"),
    skipEntry: command("skip-entry"),
    scale: command("scale"),
    replaceDisk: (pod) => command("replace-disk", pod),
    kubectl: `${kubectlCommand(clusterRef)} -n ${namespaceOf(deployment)}`,
  };
}

/** Undefined while waiting helps. `isAnyReady` covers members that have no witness to report on. */
export function dataLossOf(
  members: readonly MemberWitness[],
  isAnyReady: boolean,
  commands: Commands,
  claims: readonly LeftClaim[] = [],
): DataLoss | undefined {
  const consents = consentsFor(members, isAnyReady);
  if (consents.length === 0) return undefined;
  const [{ kubectl, acceptLoss }, restore] = [commands, restoreCommand(commands)];
  const areAllShardsLost = consents.length >= new Set(members.flatMap(({ lease }) => lease ?? [])).size;
  const deletesDisks = (consent: Consent): boolean =>
    needsNewDisks(consent) ||
    members.some((each) => isOutsideShard(each) && (areAllShardsLost || each.shard === consent.shard));
  const flagFor = (...scope: readonly Consent[]): string => (scope.some(deletesDisks) ? " --delete-old-pvcs" : "");
  const restores = consents.flatMap((consent) => {
    if (consent.isOwnDataOnly) return consent.members.map((name) => `${restore} --only ${name}`);
    return `${restore}${areAllShardsLost ? flagFor(...consents) : ` --shard ${consent.shard}${flagFor(consent)}`}`;
  });
  const accepts = consents.flatMap((consent) => [
    `${kubectl} annotate --overwrite ${consent.kind} ${consent.name} ${wordsOf(consent, claims, members).join(" ")}`,
    ...(consent.needsRestart ? [`${kubectl} delete pod ${consent.members.join(" ")}`] : []),
  ]);
  return {
    members: consents.flatMap((consent) => consent.members),
    ...awaitedBy(members),
    restore: [...new Set(restores)].join(" && "),
    ...(consents.some(deletesDisks) && { deletesDisks: true }),
    acceptLoss,
    accept: accepts.join(" && "),
  };
}

/** A Lease's members take a restore only on empty disks. Those that offer to go on without their peers have data. */
const needsNewDisks = ({ kind, words }: Consent): boolean =>
  kind === "lease" && words.some((word) => word.startsWith(`${WRITTEN_OFF}=`));

export const OLD_PVCS_CAUTION =
  "--delete-old-pvcs lets the restore delete the PVCs with old data. They may have writes that the backup lacks, so copy them first.";

/** Members that begin empty would wait for every pod that has a PVC, also for one that can't start on it. */
function wordsOf(
  { words, needsRestart, shard }: Consent,
  claims: readonly LeftClaim[],
  members: readonly MemberWitness[],
): readonly string[] {
  const absent = [
    ...claims.filter((claim) => claim.shard === shard).map(({ pod }) => pod),
    ...members.filter((each) => isOutsideShard(each) && each.shard === shard).map(({ member }) => member),
  ];
  if (!needsRestart || absent.length === 0) return words;
  return words.map((word) => (word === `${WRITTEN_OFF}-` ? `${WRITTEN_OFF}=${absent.join()}` : word));
}

function awaitedBy(members: readonly MemberWitness[]): Pick<DataLoss, "awaits"> {
  const awaits = new Set(members.flatMap(({ missing }) => missing.flatMap((each) => each.awaits ?? [])));
  return awaits.size > 0 ? { awaits: [...awaits].sort() } : {};
}

const lateVolumeLines = (awaits: readonly string[]): string[] => [
  "A volume is missing",
  `  The store may have been restored from snapshots, and waits for ${awaits.join(", ")}, whose data may be newer.`,
  "  It goes on by itself once each pod runs on its own volume.",
];

const oldDiskLines = ({ members, restore, deletesDisks }: DataLoss): string[] => [
  "Data is missing",
  `  The disks of ${members.join(", ")} are empty or old, and no running member has what they lack.`,
  "  First wait for members that are down or starting, and look for the old volumes: they may have it.",
  `  To restore the newest backup: ${restore}`,
  ...(deletesDisks ? [`    ${OLD_PVCS_CAUTION}`] : []),
];

export const dataLossLines = (loss: DataLoss): string[] => [
  ...(loss.awaits ? lateVolumeLines(loss.awaits) : oldDiskLines(loss)),
  ...(loss.accept
    ? [
        `  To go on without that data instead: ${loss.acceptLoss}`,
        `  The same without checks or a copy: ${loss.accept}`,
      ]
    : []),
];

export interface ReportedPod {
  readonly name: string;
  readonly details?: Details;
}

/** For a system whose members say `needsRestore` in their details. Undefined while any of them does not need one. */
export function reportedLossOf(pods: readonly ReportedPod[], commands: Commands): DataLoss | undefined {
  const members = pods.filter(({ details }) => details?.needsRestore !== undefined);
  if (members.length === 0 || !members.every(({ details }) => details?.needsRestore)) return undefined;
  return { members: members.map(({ name }) => name), restore: restoreCommand(commands) };
}

export const restoreCommand = ({ restore, needsKey }: Commands): string =>
  needsKey ? `${restore} --backup-key backup.key` : restore;
