/** A recovery has succeeded only once the store serves. */
import { type BackupContext, waitFor } from "@coracle/backup";
import type { ShardsReport } from "@coracle/kube/shards";
import { backupStatusOf } from "../backups/status.ts";
import { podsOf, type SystemDeployment } from "../deployment/deployment.ts";
import { CliError } from "../errors.ts";
import { areSlotsLost, blockingShardsOf, shardsOf } from "../shards.ts";
import { surveyOf } from "./survey.ts";
import type { Member } from "./types.ts";

/** The data is in place by now, so at most an election is left. */
const SERVING_TIMEOUT_MS = 90_000;

/** A pod's readiness lags, so its own word counts too. */
export const hasNoComplaint = ({ isReady, problem, witness }: Member): boolean =>
  isReady && problem === undefined && !witness?.missing.length;

/** What is missing until the store serves, or only `shard`. Undefined if nothing is. */
export function pendingService(
  members: readonly Member[],
  shards: Pick<ShardsReport, "slotsUnavailable" | "shards"> | undefined,
  shard: number | undefined,
  closedReason?: string,
): string | undefined {
  const chosen = members.filter((each) => shard === undefined || (each.shard ?? 0) === shard);
  // A user without the right to ask the pods has only their readiness.
  const canAsk = members.some(({ hasAnswered }) => hasAnswered);
  if (!chosen.some((each) => hasNoComplaint(each) && (each.hasAnswered || !canAsk))) {
    const [reason] = chosen.flatMap(({ name, problem, witness }) => {
      const text = problem ?? witness?.missing[0]?.reason;
      return text === undefined ? [] : ` (${name}: ${text})`;
    });
    return `a member that serves${reason ?? ""}`;
  }
  if (closedReason !== undefined) return `the store to open (${closedReason})`;
  if (!shards && canAsk && members.some((each) => (each.shard ?? 0) > 0))
    return "the shards to say which slots they serve";
  if (shards?.shards.some((row) => row.shard === shard && row.isUnconfirmed))
    return `the other shards to confirm the slots of shard ${shard}`;
  const unavailable = shard === undefined ? (shards?.slotsUnavailable ?? 0) : 0;
  return unavailable > 0 ? `a shard that serves the other ${unavailable} slots` : undefined;
}

/** Rejects with BackupError `timeout`, or with CliError once waiting can't help. */
export async function untilStoreServes(
  { log, timeoutMs = SERVING_TIMEOUT_MS }: Pick<BackupContext, "log" | "timeoutMs">,
  deployment: SystemDeployment,
  shard: number | undefined,
): Promise<void> {
  let pending: string | undefined;
  const serves = async (): Promise<boolean> => {
    const [{ members }, shards, backups] = await Promise.all([
      surveyOf(deployment),
      podsOf(deployment).then((pods) => shardsOf(deployment, pods)),
      backupStatusOf(deployment),
    ]);
    const { successor, closedReason } = (backups && "succession" in backups && backups.succession) || {};
    pending = pendingService(
      members,
      shards,
      shard,
      closedReason ?? (successor && `store ${successor.store} has its place`),
    );
    const blocking = shards && areSlotsLost(shards) ? blockingShardsOf(shards) : [];
    if (pending !== undefined && blocking.some((each) => shard === undefined || each === shard))
      throw new CliError(`The disks of shard ${blocking.join(", ")} are of another store, so it gets no slots.`);
    return pending === undefined;
  };
  await waitFor({ log, timeoutMs: Math.min(timeoutMs, SERVING_TIMEOUT_MS) }, () => pending ?? "", serves);
}
