/** The ways out of what the members can't mend by themselves, as commands. Pure. */
import { formatCount, withRemedies } from "@coracle/base";
import { type DiskCode, isOutsideShard, type LostQuorum } from "@coracle/base/integrity";
import type { ShardsReport } from "@coracle/kube/shards";
import { claimNames } from "../deployment/podless-claims.ts";
import { ownCodeOf } from "../emergency/foreign-disks.ts";
import { groupsOf, inSyncIn, leaseOfShard, namesOf } from "../emergency/groups.ts";
import { planSkip } from "../emergency/plan.ts";
import type { LeftClaim, Member, Survey } from "../emergency/types.ts";
import { CliError } from "../errors.ts";
import type { SalvageCommands } from "../integrity/lost-majority.ts";
import { stuckEntryIn } from "../member-consent.ts";
import { areSlotsLost, blockingShardsOf } from "../shards.ts";
import { type Commands, type DataLoss, OLD_PVCS_CAUTION, restoreCommand } from "./witness.ts";

export interface Advice {
  /** Entries with the same problem are alternatives, and the best comes first. */
  readonly problem:
    | "missing-data"
    | "absent-member"
    | "stuck-entry"
    | "damage"
    | "lost-quorum"
    | "unusable-disk"
    | "lost-slots"
    | "standby-disks";
  readonly action: "restore" | "accept-loss" | "start-pods" | "skip-entry" | "salvage" | "replace-disk" | "delete-pvcs";
  /** Sentences. */
  readonly reason: string;
  /** Lines for a shell, in order. Those of `coracle` that ask for a confirmation take `--yes`. */
  readonly commands: readonly string[];
  /** To run once all members are ready. */
  readonly afterwards?: readonly string[];
}

export interface Findings {
  readonly survey: Survey;
  readonly shards?: ShardsReport | undefined;
  readonly dataLoss?: DataLoss | undefined;
  /** Set if too few voters are intact to elect a leader. */
  readonly salvage?: SalvageCommands | undefined;
  readonly lostQuorum?: LostQuorum | undefined;
  /** The pods whose disks are of another store or member. */
  readonly foreign: readonly Member[];
}

type Rule = (findings: Findings, commands: Commands) => Advice[];

const shardOf = ({ shard, namedShard }: Pick<Member, "shard" | "namedShard">) => shard ?? namedShard;

const peersOf = ({ members }: Survey, of: Pick<Member, "shard" | "namedShard" | "container">): Member[] =>
  members.filter((each) => each.container === of.container && shardOf(each) === shardOf(of));

const missingData: Rule = (findings, commands) => {
  const { dataLoss, survey } = findings;
  if (!dataLoss) return [];
  const { members, awaits, restore, deletesDisks, acceptLoss } = dataLoss;
  const problem = "missing-data";
  const reason = awaits
    ? `The store waits for the volumes of ${awaits.join(", ")}.`
    : `The disks of ${members.join(", ")} are empty or old.`;
  if (survey.isStandby) {
    const harmless = `${reason} A standby has no data of its own, and this keeps its copies of the source:`;
    return [{ problem: "standby-disks", action: "accept-loss", reason: harmless, commands: [commands.acceptLoss] }];
  }
  const withCaution = deletesDisks ? `${reason} ${OLD_PVCS_CAUTION}` : reason;
  const restores: Advice[] = awaits
    ? []
    : [{ problem, action: "restore", reason: withCaution, commands: restore.split(" && ") }];
  const accepts: Advice[] = acceptLoss ? [{ problem, action: "accept-loss", reason, commands: [acceptLoss] }] : [];
  const claims = survey.claims.filter((claim) => mayHelp(findings, claim));
  return [...restores, ...startPods(problem, claims, findings, commands), ...accepts];
};

/** Whether its pod would be let in, and its group serves nobody without it. */
function mayHelp({ survey, shards }: Findings, claim: LeftClaim): boolean {
  const peers = peersOf(survey, claim);
  if (claim.isAbandoned || claim.shard === undefined || peers.some(({ isReady }) => isReady)) return false;
  if (survey.lease === undefined)
    return peers.some(({ election }) => election?.voters.some(({ name }) => name === claim.pod));
  const { layout, minReplicas = 0 } = shards ?? {};
  return peers.length > 0 || claim.shard * (layout?.membersPerShard ?? 1) < minReplicas;
}

function startPods(
  problem: Advice["problem"],
  claims: readonly LeftClaim[],
  { shards }: Findings,
  { kubectl, scale }: Commands,
): Advice[] {
  if (claims.length === 0) return [];
  const replicas = new Map(claims.map(({ statefulSet, ordinal }) => [statefulSet, ordinal + 1]));
  // Only `coracle scale` makes a later shard's StatefulSet again.
  const commands =
    shards?.layout?.statefulSetPerShard && claims.every(({ shard }) => shard !== 0)
      ? [`${scale} --shards ${shards.layout.shards}`]
      : [...replicas].map(([set, count]) => `${kubectl} scale statefulset ${set} --replicas ${count}`);
  const reason = `No pod runs on ${claimNames(claims).join(", ")}, which may have data that the others lack.`;
  return [{ problem, action: "start-pods", reason, commands }];
}

const absentMembers: Rule = (findings, commands) => {
  const { survey, dataLoss } = findings;
  if (dataLoss) return [];
  const claims = survey.claims.filter((claim) => mayHelp(findings, claim));
  // The members wait for those that are in sync, and at a first start for all that have a PVC.
  const writeOffs = groupsOf(survey, survey.members).flatMap(({ annotations, podless, ready }): Advice[] => {
    const inSync = inSyncIn(annotations)?.members;
    const awaited = podless.find(({ pod }) => inSync?.includes(pod) ?? true);
    if (!awaited || ready.length > 0) return [];
    const reason = `The members wait for ${awaited.pod}. They can go on without its data.`;
    const command = `${commands.acceptLoss} --member ${awaited.pod}`;
    return [{ problem: "absent-member", action: "accept-loss", reason, commands: [command] }];
  });
  return [...startPods("absent-member", claims, findings, commands), ...writeOffs];
};

const isStuck = ({ problem }: Member): boolean => stuckEntryIn(problem) !== undefined;

const stuckIndexOf = ({ problem }: Member): number => Number(stuckEntryIn(problem)?.split(":")[1] ?? Infinity);

/** The command's own plan decides, so that no skip is offered that it would refuse. */
function canSkip(survey: Survey, shard: number): boolean {
  try {
    return planSkip(survey, undefined, shard).length > 0;
  } catch (error) {
    if (error instanceof CliError) return false;
    throw error;
  }
}

const stuckEntries: Rule = ({ survey, shards }, { skipEntry }) =>
  [...new Set(survey.members.filter(isStuck).map(({ shard = 0 }) => shard))]
    .filter((shard) => canSkip(survey, shard))
    .map((shard) => ({
      problem: "stuck-entry",
      action: "skip-entry",
      reason: "An entry can't be applied, and no member has applied it.",
      commands: [shards?.layout ? `${skipEntry} --shard ${shard}` : skipEntry],
    }));

const lostMajority: Rule = ({ salvage }) => {
  if (!salvage) return [];
  const reason = "Too few voters are intact to elect a leader.";
  return [{ problem: "damage", action: "salvage", reason, commands: [salvage.begin], afterwards: [salvage.end] }];
};

const emptiedMajority: Rule = ({ survey, lostQuorum }, commands) => {
  if (!lostQuorum) return [];
  const { emptied, survivors } = lostQuorum;
  const problem = "lost-quorum";
  const finding = `The disks of ${emptied.join(", ")} are empty, so the quorum is lost.`;
  if (commands.isKnownStandby) {
    const members = survey.members.filter(({ name }) => survivors.includes(name));
    const reason = `${finding} If the archive is intact, delete the standby's last copy. It then loads the archive again:`;
    return [{ problem, action: "delete-pvcs", reason, commands: deletionOf(members, commands.kubectl) }];
  }
  const reason =
    `${finding} Bring their old volumes back if you can. ` +
    `Otherwise restore, which first copies the data of ${survivors.join(", ")} to this machine:`;
  const restore = `${restoreCommand(commands)} --delete-old-pvcs`;
  // Without an archive, what the survivors have is most likely newer than any backup.
  return [{ problem, action: "restore", reason, commands: commands.hasAgent ? [restore] : [commands.backup, restore] }];
};

const SNAPSHOT_FIRST = "If you need that data, take a snapshot of the volume first.";

const DISK_FAULTS: Readonly<Record<DiskCode, string>> = {
  "other-store": "has the data of another store",
  "other-member": "has a copy of another member's disk",
  "other-layout": "has the data of a store with another layout of shards",
  "other-history": "has writes of another history than the one that serves",
  ahead: "has writes that the primary has lost",
};

/** Members that will never follow the one that serves. */
const unusableDisks: Rule = ({ survey, foreign }, { replaceDisk, kubectl }) => {
  const hasServer = (member: Member): boolean =>
    peersOf(survey, member).some((each) => each !== member && each.isReady && !isStuck(each));
  const asForeign = (member: Member) => foreign.find(({ name }) => name === member.name);
  const whyUnusable = (member: Member): string | undefined => {
    if (asForeign(member)) return DISK_FAULTS[asForeign(member)?.problemCode ?? "other-store"];
    if (peersOf(survey, member).some(({ appliedIndex = -1 }) => appliedIndex >= stuckIndexOf(member)))
      return "can't apply an entry that another member has applied";
    const code = ownCodeOf(member);
    return code && DISK_FAULTS[code];
  };
  const members = survey.members.filter((each) => !each.isReady && hasServer(each) && whyUnusable(each));
  if (members.length === 0) return [];
  const names = namesOf(members);
  const reasons = members.map((each) => `${each.name} ${whyUnusable(each)}.`);
  const common = {
    problem: "unusable-disk" as const,
    reason: `${reasons.join(" ")} ${SNAPSHOT_FIRST}`,
  };
  const isRaft = survey.members.some(({ election }) => election !== undefined);
  if (!isRaft || members.length === 1 || !members.some(asForeign))
    return [{ ...common, action: "replace-disk", commands: names.map(replaceDisk) }];
  // An empty member of Raft joins nobody while its peers name two clusters.
  return [{ ...common, action: "delete-pvcs", commands: deletionOf(members, kubectl) }];
};

const deletionOf = (members: readonly Member[], kubectl: string): string[] => [
  `${kubectl} delete pvc ${members.flatMap(({ claims }) => claims).join(" ")} --wait=false`,
  `${kubectl} delete pod ${namesOf(members).join(" ")}`,
];

/** They never start, so they take part in no recovery of their shard. A snapshot from before that shard is such a disk. */
const foreignDisksOfLostShard: Rule = ({ survey, foreign }, { kubectl }) => {
  const isInLostShard = (member: Member): boolean =>
    inSyncIn(survey.leases.get(leaseOfShard(survey.lease ?? "", member.shard))) !== undefined &&
    !peersOf(survey, member).some(({ isReady }) => isReady);
  // Not those of another shard, which may only be mounted in the wrong pods.
  const isOfOtherStore = ({ witness, problemCode }: Member) =>
    isOutsideShard(witness) && problemCode !== "other-member";
  const ofOtherLayout = survey.members.filter((each) => ownCodeOf(each) === "other-layout");
  const members = [...foreign.filter(isOfOtherStore), ...ofOtherLayout].filter(isInLostShard);
  if (members.length === 0) return [];
  const reason = `The disks of ${namesOf(members).join(", ")} are of another store, so their shard can't be recovered on them. ${SNAPSHOT_FIRST}`;
  return [{ problem: "unusable-disk", action: "delete-pvcs", reason, commands: deletionOf(members, kubectl) }];
};

/** A loss was accepted on another store's disks. Once they are empty, `status` names the restore of that shard. */
const blockingShards: Rule = (findings, { kubectl }) => {
  const { shards, dataLoss } = findings;
  const numbers = shards ? blockingShardsOf(shards).filter((shard) => shard === 0 || !dataLoss) : [];
  const members = findings.survey.members.filter((member) => numbers.includes(shardOf(member) ?? -1));
  if (members.length === 0) return [];
  const reason = `The disks of shard ${numbers.join(", ")} are of another store than the shards that serve, so it gets no slots. ${SNAPSHOT_FIRST}`;
  return [{ problem: "unusable-disk", action: "delete-pvcs", reason, commands: deletionOf(members, kubectl) }];
};

/** The shards that can't join, since they have started on another store's PVCs. None while their data may be missed. */
function foreignShardsOf({ shards, foreign }: Pick<Findings, "shards" | "foreign">): number[] {
  if (!shards?.isCoordinator || shards.slotsUnavailable > 0) return [];
  const cannotJoin = ({ shard, primary, isForeign }: ShardsReport["shards"][number]): boolean =>
    isForeign ||
    // A coordinator of 0.4.0 has only this sentence.
    shards.problems.some((text) => text.startsWith(`Shard ${shard} has the disks of another store`)) ||
    (primary === null && foreign.some((each) => each.namedShard === shard));
  return shards.shards
    .filter((row) => row.shard > 0 && row.shard < (shards.layout?.shards ?? 0) && row.slots === 0 && cannotJoin(row))
    .map(({ shard }) => shard);
}

/** Its members must end before its Lease goes, or they would write it again. `scale` does both. */
export const foreignShards: Rule = (findings, { scale, kubectl }) => {
  const [numbers, { survey, shards }] = [foreignShardsOf(findings), findings];
  if (numbers.length === 0 || !shards?.layout) return [];
  const claims = survey.members.filter(({ namedShard = 0 }) => numbers.includes(namedShard)).flatMap((m) => m.claims);
  const keys = shards.shards.filter(({ shard }) => numbers.includes(shard)).reduce((sum, { keys }) => sum + keys, 0);
  const caution =
    keys > 0
      ? ` They have ${formatCount(keys, "keys")}: if you need that data, take snapshots of the volumes first.`
      : "";
  return [
    {
      problem: "unusable-disk",
      action: "delete-pvcs",
      reason: `The PVCs of shard ${numbers.join(", ")} are of another store, so no slots move there.${caution}`,
      commands: [
        `${scale} --shards ${numbers[0]}`,
        `${kubectl} delete pvc ${claims.join(" ")}`,
        `${scale} --shards ${shards.layout.shards}`,
      ],
    },
  ];
};

const lostSlots: Rule = (findings, commands) => {
  const { survey, shards, dataLoss } = findings;
  if (!shards || dataLoss || !areSlotsLost(shards) || blockingShardsOf(shards).length > 0) return [];
  if (survey.isStandby) {
    const reason =
      "A shard of this standby has lost its disks. The standby can be promoted, but not resharded. " +
      "If the archive is intact, delete all its copies, which it then loads again:";
    return [
      {
        problem: "standby-disks",
        action: "delete-pvcs",
        reason,
        commands: deletionOf(survey.members, commands.kubectl),
      },
    ];
  }
  const restore = restoreCommand(commands);
  const empty = shards.shards.filter(({ shard, slots }) => slots === 0 && shard < (shards.layout?.shards ?? 0));
  return [
    {
      problem: "lost-slots",
      action: "restore",
      reason: `No shard owns ${shards.slotsUnavailable} slots.`,
      commands: empty.length > 0 ? empty.map(({ shard }) => `${restore} --shard ${shard}`) : [restore],
    },
  ];
};

const RULES: readonly Rule[] = [
  foreignDisksOfLostShard,
  blockingShards,
  missingData,
  absentMembers,
  stuckEntries,
  lostMajority,
  emptiedMajority,
  lostSlots,
  unusableDisks,
  foreignShards,
];

/** Empty while all is well, or waiting helps. Once one piece is followed, the others may be out of date. */
export const adviceFor = (findings: Findings, commands: Commands): Advice[] =>
  RULES.flatMap((rule) => rule(findings, commands));

export const adviceLines = ({ reason, commands }: Advice): string[] => [reason, ...commands.map((line) => `  ${line}`)];

/** The text of `status` has sections of its own for these. */
const hasOwnSection = ({ problem, action }: Advice): boolean =>
  problem === "stuck-entry" || problem === "damage" || (problem === "missing-data" && action !== "start-pods");

export function whatToDoLines(advice: readonly Advice[] = []): string[] {
  const lines = advice.filter((each) => !hasOwnSection(each)).flatMap(adviceLines);
  return lines.length === 0 ? [] : ["", "What to do", ...lines.map((line) => `  ${line}`)];
}

/** Why waiting for the pods can't help. During an upgrade, the new release may be able to use the disk. */
export function obstacleIn(summary: { advice?: readonly Advice[]; releases?: readonly unknown[] } | undefined) {
  const { advice = [], releases = [] } = summary ?? {};
  return advice[0]?.problem === "unusable-disk" && releases.length <= 1 ? "a member can't use its disk" : undefined;
}

/** For a command that has waited in vain for the members. */
export function withAdvice(error: unknown, [first]: readonly Advice[] = []): unknown {
  if (!first || !(error instanceof CliError)) return error;
  const text = [error.message, ...adviceLines(first), "Then run this command again."].join("\n");
  return withRemedies(new CliError(text, { cause: error }), { action: "follow-status" });
}
