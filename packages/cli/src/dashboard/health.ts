/** Summarises a system's health in one sentence, for the dashboard. Pure. */
import type { ShardsReport } from "@coracle/kube/shards";
import { successionLines } from "../backups/standby-status.ts";
import { type BackupStatus, backupLines } from "../backups/status.ts";
import type { Health, PodRow } from "./protocol.ts";

/** `wanted`: how many pods there should be. */
export function healthOf(
  pods: readonly PodRow[],
  wanted: number,
  shouldHaveLeader: boolean,
  shards?: ShardsReport,
): Health {
  const unready = pods.filter(({ ready }) => !ready);
  const leader = pods.find(({ leads }) => leads);
  if (pods.length === 0) return { state: "waiting", text: "No pod runs here." };
  if (shouldHaveLeader && !leader)
    return { state: "ill", text: `Nobody leads; ${countText(pods.length - unready.length, wanted)}.` };
  const problem = shards && shardsProblem(shards);
  if (problem) return problem;
  const count = shards?.layout?.shards ?? 1;
  const sentenceEnd = count > 1 ? `; there are ${count} shards.` : leader ? `, and ${leader.name} leads.` : ".";
  if (unready.length > 0) return { state: "waiting", text: `${unreadyText(unready)}${sentenceEnd}` };
  if (pods.length < wanted) return { state: "waiting", text: `${countText(pods.length, wanted)}${sentenceEnd}` };
  return { state: "well", text: `${allText(pods.length)}${sentenceEnd}` };
}

export function backupHealthOf(status: BackupStatus): Health {
  const succession = "succession" in status ? status.succession : undefined;
  const text = [...(succession ? successionLines(succession) : []), ...backupLines(status)]
    .map((line) => line.trim())
    .join(". ");
  if (status.state === "standby")
    return { state: ["starting", "following"].includes(status.standby.state) ? "waiting" : "ill", text };
  if (succession?.successor || succession?.isParentServing || succession?.isParentUntold) return { state: "ill", text };
  if ("problem" in status || "warnings" in status) return { state: "ill", text };
  return { state: status.state === "restorable" ? "well" : "waiting", text };
}

function shardsProblem({ slotsUnavailable, slotsLeft, shards, problems }: ShardsReport): Health | undefined {
  const leaderless = shards.find(({ primary, slots }) => primary === null && slots > 0);
  if (leaderless) return { state: "ill", text: `Nobody leads shard ${leaderless.shard}.` };
  if (slotsUnavailable > 0) return { state: "ill", text: `${slotsUnavailable} slots are unavailable.` };
  if (problems[0] !== undefined) return { state: "waiting", text: problems[0] };
  return slotsLeft > 0 ? { state: "waiting", text: `${slotsLeft} slots are still to move.` } : undefined;
}

const countText = (ready: number, all: number): string => `${ready} of ${all} pods ${ready === 1 ? "is" : "are"} ready`;

const allText = (count: number): string => (count === 1 ? "The only pod is ready" : `All ${count} pods are ready`);

function unreadyText([first, ...others]: readonly PodRow[]): string {
  if (others.length === 0) return `${first?.name} is not ready`;
  if (others.length === 1) return `${first?.name} and ${others[0]?.name} are not ready`;
  return `${first?.name} and ${others.length} other pods are not ready`;
}
