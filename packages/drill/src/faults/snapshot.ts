/**
 * Makes a member catch up from a snapshot and lead, and then all members start from what their disks have. Services cut
 * their logs only after far more writes than a drill makes, so the plug-in adds ballast. The members' logs prove the
 * effect.
 */
import { nameOf } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { DrillError, isDrillError } from "../errors.ts";
import type { LogRange, SnapshotsPlugin } from "../plugin.ts";
import { requireCopies } from "../storage/copies.ts";
import { reasonOf } from "../wait.ts";
import { requireEmbeddedCluster } from "./fault-objects.ts";
import { awaitRestart, chooseFollower, cutPower, deleteDisk, followersOf, inject, rebootPods, sleep } from "./steps.ts";
import { handOver } from "./switchover.ts";
import type { Fault, FaultInput } from "./types.ts";

const MIB = 1 << 20;
/**
 * @limit drills: the filler data that the fault `snapshot` writes to force a snapshot | the verdict lists the snapshot
 * as not tried
 */
const MAX_BALLAST_BYTES = 640 * MIB;
/** How long the member serves from the snapshot that it has just installed. */
const SERVE_MS = 1000;

/** Whether no other member has the entry that follows the log of `behind`. Undefined stands for no answer. */
export const needsSnapshot = (behind: LogRange | undefined, others: readonly (LogRange | undefined)[]): boolean =>
  behind !== undefined && others.every((log) => log !== undefined && log.firstIndex > behind.lastIndex + 1);

/** One member's way to a snapshot. */
class CatchUp {
  isInstalled = false;
  sizeBytes = 0;
  /** Why ballast could not be added. */
  failure: string | undefined;
  readonly #input: FaultInput;
  readonly #snapshots: SnapshotsPlugin;
  readonly #pod: Pod;

  constructor(input: FaultInput, snapshots: SnapshotsPlugin, pod: Pod) {
    this.#input = input;
    this.#snapshots = snapshots;
    this.#pod = pod;
  }

  /** The member is cut off until the others have dropped the entries that it lacks. */
  async afterAbsence(): Promise<void> {
    const input = this.#input;
    const name = nameOf(this.#pod);
    const bringBack = await inject(input, "partition", [this.#pod], { reset: true });
    const index = await this.#outrun(name).finally(bringBack);
    if (index === undefined) return;
    const hasCaughtUp = async () => ((await this.#logOf(name))?.lastIndex ?? 0) >= index;
    await input.waitFor(`${name} to install a snapshot`, hasCaughtUp);
    this.isInstalled = true;
  }

  /** The member loses its disk. If its new log lacks the first entries, it has those from a snapshot. */
  async afterWipe(): Promise<void> {
    const input = this.#input;
    if (!input.plugin.allowWipe) throw new DrillError("impossible", "it would delete a disk that has not been copied");
    await requireCopies({ ...input.context, ...input }, this.#pod);
    await this.#addBallast();
    await input.settle?.();
    await deleteDisk(input, this.#pod);
    await input.settle?.();
    this.isInstalled = ((await this.#logOf(nameOf(this.#pod)))?.firstIndex ?? 0) > 1;
  }

  /** Resolves with the index that only a snapshot can bring `behind` to; undefined if the time is over before. */
  async #outrun(behind: string): Promise<number | undefined> {
    const input = this.#input;
    const others = [input.pod, ...followersOf(input)].map(nameOf).filter((name) => name !== behind);
    const endsAt = performance.now() + input.timeoutMs / 2;
    let index: number | undefined;
    await input.wait(async () => {
      const [own, ...logs] = await Promise.all([behind, ...others].map((name) => this.#logOf(name)));
      if (own && needsSnapshot(own, logs)) index = own.lastIndex + 1;
      if (index !== undefined || performance.now() > endsAt) return undefined;
      if (this.sizeBytes < MAX_BALLAST_BYTES) await this.#addBallast();
      return `the others to cut their logs (${Math.round(this.sizeBytes / MIB)} MiB of ballast so far)`;
    });
    return index;
  }

  async #addBallast(): Promise<void> {
    const { access } = this.#input.context;
    const leader = access.members().find(({ name }) => name === access.leader?.()) ?? this.#input.leader;
    try {
      this.sizeBytes += await this.#snapshots.addBallast(access, leader);
    } catch (error) {
      this.failure = reasonOf(error);
    }
  }

  async #logOf(name: string): Promise<LogRange | undefined> {
    const { access } = this.#input.context;
    const member = access.members().find((each) => each.name === name);
    return member && this.#snapshots.logOf(access, member).catch(() => undefined);
  }
}

/**
 * Runs `work`, and then takes back what the leader and its followers have not synced meanwhile. Programs that can't lose
 * power are only killed.
 */
async function crashAfter(input: FaultInput, work: () => Promise<void>): Promise<"power-loss" | "reboot"> {
  const names = [input.pod, ...followersOf(input)].map(nameOf);
  const podsNow = () => input.pods().filter((pod) => names.includes(nameOf(pod)));
  const before = podsNow();
  let working: Promise<void> | undefined;
  const workOnce = () => (working ??= work());
  try {
    await cutPower(input, before, 0, workOnce);
    await awaitRestart(input, before);
    return "power-loss";
  } catch (error) {
    if (!isDrillError(error, "impossible")) throw error;
    await workOnce();
    input.markStart?.();
    await rebootPods(input, podsNow());
    return "reboot";
  }
}

export const snapshot: Fault = {
  endsTerm: true,
  isSlow: true,
  mayWipe: true,
  minReplicas: 3,
  summary: "a follower catches up from a snapshot and leads, and then all members lose power (embedded cluster only)",
  async inject(input) {
    const { snapshots } = input.plugin;
    if (!snapshots) throw new DrillError("impossible", "the drill's plug-in can't tell what the members' logs hold");
    await requireEmbeddedCluster(input.context);
    const follower = chooseFollower(input);
    const target = nameOf(follower);
    const catchUp = new CatchUp(input, snapshots, follower);
    const serve = async (): Promise<boolean> => {
      await input.settle?.();
      return handOver(input, target);
    };
    // A power loss is armed for running pods, so none may be replaced meanwhile.
    if (snapshots.needsEmptyDisk) await catchUp.afterWipe();
    const crash = await crashAfter(input, async () => {
      if (!snapshots.needsEmptyDisk) await catchUp.afterAbsence();
      await serve();
      input.burst?.(2 * SERVE_MS);
      await Promise.all([sleep(input, SERVE_MS), input.awaitWrites?.()]);
    });
    const ballast = `${Math.round(catchUp.sizeBytes / MIB)} MiB of ballast`;
    const cause = snapshots.needsEmptyDisk ? `${ballast} and the loss of its disk` : ballast;
    const first = `${target} ${catchUp.isInstalled ? "caught up from a" : "needed no"} snapshot after ${cause}`;
    const notes = [catchUp.failure === undefined ? `${first}.` : `${first}. The last error was: ${catchUp.failure}`];
    let leads = false;
    return {
      target,
      how: `${first}, then all members ${crash === "reboot" ? "were killed at once" : "lost power"}`,
      async completed() {
        leads = await serve();
      },
      findings: () => ({
        includes: snapshots.needsEmptyDisk ? [crash, "wipe"] : [crash],
        ...(!leads && input.plugin.handOver && { notes: [`${target} did not lead after its restart.`] }),
        ...(!catchUp.isInstalled && { untried: "a snapshot", notes }),
      }),
    };
  },
};
