/**
 * Reconciles a running member with the assignment of pods to shards (the layout, see layout.ts). On shard 0's primary
 * it also writes the layout (next-layout.ts). It looks once a second, and at once when the pods or the Lease change.
 */
import { inSyncOf, type ReplicatedLog } from "@coracle/lease-log";
import type { Election, Logger } from "@coracle/pod";
import { messageOf } from "../../errors.ts";
import type { ReshardProgress, Shards } from "../../shards/types.ts";
import { runEvery } from "../../shared-timers.ts";
import type { ServerSettings } from "../settings.ts";
import { writeMembership } from "./join.ts";
import { LastingProblems } from "./lasting-problems.ts";
import { annotationsOf, type Layout, minReplicasIn, SHARD_LABEL } from "./layout.ts";
import { type NextLayout, neededReplicas, nextLayout } from "./next-layout.ts";
import { isFirstShardComplete } from "./placement.ts";
import type { PodTopology } from "./pod-topology.ts";
import { reportOf, type ShardsReport } from "./report.ts";
import { readShardSettings, type ShardSettings } from "./shard-settings.ts";

const POLL_MS = 1000;

export interface SupervisorOptions {
  readonly id: string;
  readonly set: string;
  readonly settings: ServerSettings;
  readonly topology: PodTopology;
  readonly election: Pick<Election, "observed" | "term" | "annotate">;
  readonly log: Pick<ReplicatedLog, "status">;
  readonly shards: Pick<Shards, "progress"> | undefined;
  readonly whyUnshardable: () => string | undefined;
  readonly label: (labels: Readonly<Record<string, string>>) => Promise<unknown>;
  readonly logger: Logger;
}

export class ShardSupervisor {
  readonly #options: SupervisorOptions;
  #restart: (reason: string) => void = () => undefined;
  #stopPolling: () => void = () => undefined;
  #checking: Promise<void> | undefined;
  #isLabelled = false;
  #layoutOnDisk: Layout | undefined;
  readonly #problems = new LastingProblems();
  #lastFailure = "";

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  /** `restart` ends this process, so that the pod starts again in another shard. */
  start(restart: (reason: string) => void): void {
    this.#restart = restart;
    const poll = (): void => void this.check();
    const cancel = runEvery(POLL_MS, poll);
    const unsubscribe = this.#options.topology.subscribe(poll);
    this.#stopPolling = () => {
      cancel();
      unsubscribe();
    };
    poll();
  }

  stop(): void {
    this.#stopPolling();
  }

  /** Checks once, unless a check is under way. Never rejects. */
  check(): Promise<void> {
    this.#checking ??= Promise.all(
      [this.#reconcileOwnPod(), this.#publishLayout()].map((task) => this.#logFailure(task)),
    ).then(() => {
      this.#checking = undefined;
    });
    return this.#checking;
  }

  report(): ShardsReport {
    const { set, topology, election } = this.#options;
    const { layout } = topology;
    const [settings, progress] = [readShardSettings(this.#options.settings), this.#progress()];
    const recorded = topology.shard === 0 ? minReplicasIn(election.observed?.annotations) : topology.minReplicas;
    return reportOf({
      set,
      settings,
      layout,
      isCoordinator: this.#isCoordinator,
      waitsFor: this.#isCoordinator ? this.#nextLayout(settings).waitsFor : undefined,
      // Never less than shard 0's Lease says, so that nobody is told to remove pods before that number has fallen.
      minReplicas: layout ? Math.max(recorded ?? 0, neededReplicas(layout, recorded, progress) ?? 0) : 0,
      groups: topology.groups(),
      progress,
    });
  }

  get #isCoordinator(): boolean {
    return this.#options.topology.shard === 0 && this.#options.election.term !== undefined;
  }

  #progress(): ReshardProgress | undefined {
    const { shards, topology } = this.#options;
    return topology.layout && shards?.progress();
  }

  async #reconcileOwnPod(): Promise<void> {
    const { id, set, topology, election, settings, label } = this.#options;
    const { layout, shard } = topology;
    if (!layout) return;
    if (!topology.isOwn(id)) {
      const inSync = inSyncOf(election.observed?.annotations)?.members ?? [];
      // This pod may hold shard 0's only current data, so it stays while it is in sync and shard 0 is incomplete.
      if (!inSync.includes(id) || isFirstShardComplete(set, layout, inSync))
        this.#restart("the store has shards now, and this pod does not belong to shard 0");
      return;
    }
    if (!this.#isLabelled) await label({ [SHARD_LABEL]: String(shard) });
    this.#isLabelled = true;
    if (this.#layoutOnDisk?.shards !== layout.shards) await writeMembership(settings.dataDir, { shard, ...layout });
    this.#layoutOnDisk = layout;
  }

  async #publishLayout(): Promise<void> {
    const { election, logger } = this.#options;
    if (!this.#isCoordinator) return void this.#problems.update([], performance.now());
    const { layout } = this.#nextLayout(readShardSettings(this.#options.settings));
    const annotations = election.observed?.annotations ?? {};
    const next = layout
      ? annotationsOf(layout, neededReplicas(layout, minReplicasIn(annotations), this.#progress()))
      : {};
    if (Object.entries(next).some(([key, value]) => annotations[key] !== value)) {
      await election.annotate(() => next);
      logger.info("the layout of the shards has changed", { ...layout, minReplicas: minReplicasIn(next) });
    }
    for (const problem of this.#problems.update(this.report().problems, performance.now())) logger.warn(problem);
  }

  #nextLayout(settings: ShardSettings): NextLayout {
    const { set, topology, log, whyUnshardable } = this.#options;
    const { minInSync, replicationEnabled: isReplicated } = this.#options.settings;
    const members = topology.groups().flatMap((group) => group.members);
    const ready = new Set(members.filter(({ isReady }) => isReady).map(({ id }) => id));
    const { layout } = topology;
    return nextLayout({ set, settings, layout, log: log.status(), minInSync, isReplicated, whyUnshardable, ready });
  }

  async #logFailure(task: Promise<void>): Promise<void> {
    await task.catch((error: unknown) => {
      const reason = messageOf(error);
      if (reason !== this.#lastFailure) this.#options.logger.warn("could not record the shards; retrying", { reason });
      this.#lastFailure = reason;
    });
  }
}
