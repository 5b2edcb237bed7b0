/** A member's background tasks: it expires leases, compacts old history, and aborts abandoned restores. */
import type { Raft } from "@coracle/raft";
import type { Store } from "../store/types.ts";
import { refusalIfClosed } from "./closed.ts";
import { LeaseClock, type LeaseClockOptions } from "./lease-clock.ts";
import type { Proposer } from "./proposer.ts";
import type { Quota } from "./quota.ts";
import { Retention } from "./retention.ts";
import type { RevisionPins } from "./revision-pins.ts";
import type { StagedRestores } from "./types.ts";
import type { WatchHub } from "./watch/hub.ts";

export interface MaintenanceOptions {
  readonly raft: Pick<Raft, "subscribe">;
  readonly store: Store;
  readonly proposer: Proposer;
  readonly quota: Quota;
  readonly pins: RevisionPins;
  readonly hub: WatchHub;
  readonly restores: StagedRestores & { tick(): void };
  /** 0 keeps all history. */
  readonly keptHistoryMs: number;
  readonly mayExpire?: (() => boolean) | undefined;
  readonly nowMs: () => number;
}

const TICK_MS = 250;

export class Maintenance {
  readonly clock: LeaseClock;
  readonly #options: MaintenanceOptions;
  readonly #retention: Retention | undefined;
  readonly #timer: NodeJS.Timeout;
  readonly #unsubscribe: () => void;

  constructor(options: MaintenanceOptions) {
    const { store, proposer, quota, pins, hub, restores, keptHistoryMs, nowMs } = options;
    this.#options = options;
    this.clock = new LeaseClock({
      nowMs,
      isLeader: () => proposer.isLeader,
      // Nobody can renew a lease while no client is served, so that time counts like time without a leader.
      leaderTerm: () =>
        options.mayExpire?.() === false || store.closedReason !== undefined ? undefined : proposer.leaderTerm,
      find: (id) => store.lease(id),
      maxKeys: () => quota.deletableKeys,
      expire: this.#expire,
    });
    this.clock.reset(store.leases());
    this.#retention = keptHistoryMs > 0 ? new Retention(keptHistoryMs) : undefined;
    this.#unsubscribe = store.subscribe({
      changed: (versions) => {
        if (versions.at(-1)?.isTombstone === false) quota.noteGrowth();
        hub.changed(versions);
      },
      granted: (lease) => {
        quota.noteGrowth();
        this.clock.restart(lease);
      },
      renewed: (lease) => this.clock.restart(lease),
      removed: (id) => this.clock.forget(id),
      restored: (isBackup) => {
        this.clock.reset(store.leases());
        if (isBackup) hub.endWatchesAhead();
        this.#endWatchesIfClosed();
        hub.restored();
      },
      closedChanged: () => {
        this.clock.reset(store.leases());
        this.#endWatchesIfClosed();
      },
    });
    this.#timer = setInterval(() => {
      this.clock.tick();
      quota.tick();
      pins.tick();
      restores.tick();
      this.#compactOutdated();
    }, TICK_MS).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#unsubscribe();
  }

  /**
   * Withdraws the proposal when this member stops leading. Raft would pass it on to the next leader, which has extended
   * the leases, and may have granted others under the same ids.
   */
  readonly #expire: LeaseClockOptions["expire"] = (leases) => {
    const { raft, proposer } = this.#options;
    const deposed = new AbortController();
    const unsubscribe = raft.subscribe(({ role }) => {
      if (role !== "leader") deposed.abort();
    });
    return proposer.propose("leaseExpire", { leases }, { signal: deposed.signal }).finally(unsubscribe);
  };

  #endWatchesIfClosed(): void {
    const { store, hub } = this.#options;
    const refusal = refusalIfClosed(store);
    if (refusal) hub.refuseAll(refusal);
  }

  #compactOutdated(): void {
    const { store, proposer, nowMs } = this.#options;
    const revision = this.#retention?.revisionToCompact(nowMs(), store.revision);
    if (revision === undefined || revision <= store.compactRevision || !proposer.isLeader) return;
    // If the proposal fails or times out, a later compaction covers this revision too.
    proposer.propose("compact", { revision }).catch(() => undefined);
  }
}
