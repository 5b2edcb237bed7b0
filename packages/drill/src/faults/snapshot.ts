/**
 * Makes a member catch up from a snapshot, and all members start from theirs. Services cut their logs only after far
 * more writes than a drill makes, so the plug-in adds ballast. The members' logs prove the effect: one that no other
 * log connects to can only have caught up from a snapshot.
 */
import { nameOf } from "@coracle/kube";
import { DrillError } from "../errors.ts";
import type { LogRange, SnapshotsPlugin } from "../plugin.ts";
import { reasonOf } from "../wait.ts";
import { chooseFollower, followersOf, inject, rebootPods } from "./steps.ts";
import type { Fault, FaultInput } from "./types.ts";

const MIB = 1 << 20;
const MAX_BALLAST_BYTES = 640 * MIB;
/** After this long, the rate of the ballast is known. */
const TRIAL_MS = 5000;

/** Whether the time for the ballast is over, or `minBytes` are out of reach at the rate so far. */
export const isHopeless = (sizeBytes: number, minBytes: number, elapsedMs: number, limitMs: number): boolean =>
  elapsedMs > limitMs || (elapsedMs > TRIAL_MS && (sizeBytes / elapsedMs) * limitMs < minBytes);

/** Whether no other member has the entry that follows the log of `behind`. Undefined stands for no answer. */
export const needsSnapshot = (behind: LogRange | undefined, others: readonly (LogRange | undefined)[]): boolean =>
  behind !== undefined && others.every((log) => log !== undefined && log.firstIndex > behind.lastIndex + 1);

async function logOf({ context: { access } }: FaultInput, snapshots: SnapshotsPlugin, name: string) {
  const member = access.members().find((each) => each.name === name);
  return member && snapshots.logOf(access, member).catch(() => undefined);
}

/** Adds ballast until `behind` needs a snapshot. Resolves with the index that only a snapshot can then bring it to. */
async function outrun(input: FaultInput, snapshots: SnapshotsPlugin, behind: string) {
  const { access } = input.context;
  const others = [input.pod, ...followersOf(input)].map(nameOf).filter((name) => name !== behind);
  const startedAt = performance.now();
  const result: { sizeBytes: number; index?: number; failure?: string } = { sizeBytes: 0 };
  await input.wait(async () => {
    const [own, ...logs] = await Promise.all([behind, ...others].map((name) => logOf(input, snapshots, name)));
    if (own && needsSnapshot(own, logs)) result.index = own.lastIndex + 1;
    if (result.index !== undefined) return undefined;
    const elapsedMs = performance.now() - startedAt;
    if (isHopeless(result.sizeBytes, snapshots.minBallastBytes ?? 0, elapsedMs, input.timeoutMs / 2)) return undefined;
    const leader = access.members().find(({ name }) => name === access.leader?.()) ?? input.leader;
    try {
      if (result.sizeBytes < MAX_BALLAST_BYTES) result.sizeBytes += await snapshots.addBallast(access, leader);
    } catch (error) {
      result.failure = reasonOf(error);
    }
    return `the others to cut their logs (${Math.round(result.sizeBytes / MIB)} MiB of ballast so far)`;
  });
  return result;
}

export const snapshot: Fault = {
  endsTerm: true,
  isSlow: true,
  minReplicas: 3,
  summary: "a follower cut off until it needs a snapshot, and then all members killed at once (embedded cluster only)",
  async inject(input) {
    const { snapshots } = input.plugin;
    if (!snapshots) throw new DrillError("impossible", "the drill's plug-in can't tell what the members' logs hold");
    const follower = chooseFollower(input);
    const target = nameOf(follower);
    const bringBack = await inject(input, "partition", [follower], { reset: true });
    const { sizeBytes, index, failure } = await outrun(input, snapshots, target).finally(bringBack);
    if (index !== undefined)
      await input.waitFor(
        `${target} to install a snapshot`,
        async () => ((await logOf(input, snapshots, target))?.lastIndex ?? 0) >= index,
      );
    await input.settle?.();
    input.markStart?.();
    await rebootPods(input, input.pods());
    const ballast = `${Math.round(sizeBytes / MIB)} MiB of ballast`;
    if (index !== undefined)
      return { target, how: `${target} caught up from a snapshot after ${ballast}, then all members killed at once` };
    const advice = failure === undefined ? "--timeout allows more time." : `The last error was: ${failure}`;
    const notes = [`${target} needed no snapshot after ${ballast}. ${advice}`];
    return { target, how: "all members killed at once", findings: () => ({ untried: "a snapshot", notes }) };
  },
};
