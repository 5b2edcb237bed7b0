/** What a member does without being asked: it expires leases, compacts old history, and gives up abandoned restores. */
import type { Store } from "../store/types.ts";
import type { Holds } from "./holds.ts";
import { LeaseClock } from "./lease-clock.ts";
import type { Proposer } from "./proposer.ts";
import { Retention } from "./retention.ts";
import type { Space } from "./space.ts";
import type { Replacements } from "./types.ts";
import type { WatchHub } from "./watch/hub.ts";

export interface MaintenanceOptions {
  readonly store: Store;
  readonly proposer: Proposer;
  readonly space: Space;
  readonly holds: Holds;
  readonly hub: WatchHub;
  readonly restores: Replacements & { tick(): void };
  /** 0 keeps all history. */
  readonly keptHistoryMs: number;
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
    const { store, proposer, space, holds, hub, restores, keptHistoryMs, nowMs } = options;
    this.#options = options;
    this.clock = new LeaseClock({
      nowMs,
      isLeader: () => proposer.isLeader,
      reign: () => proposer.reign,
      find: (id) => store.lease(id),
      maxKeys: () => space.deletableKeys,
      expire: (leases) => proposer.propose("leaseExpire", { leases }),
    });
    this.clock.reset(store.leases());
    this.#retention = keptHistoryMs > 0 ? new Retention(keptHistoryMs) : undefined;
    this.#unsubscribe = store.subscribe({
      changed: (versions) => {
        if (versions.at(-1)?.isTombstone === false) space.grew();
        hub.changed(versions);
      },
      granted: (lease) => {
        space.grew();
        this.clock.restart(lease);
      },
      renewed: (lease) => this.clock.restart(lease),
      removed: (id) => this.clock.forget(id),
      restored: () => {
        this.clock.reset(store.leases());
        hub.restored();
      },
    });
    this.#timer = setInterval(() => {
      this.clock.tick();
      space.tick();
      holds.tick();
      restores.tick();
      this.#compactOutdated();
    }, TICK_MS).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#unsubscribe();
  }

  #compactOutdated(): void {
    const { store, proposer, nowMs } = this.#options;
    const revision = this.#retention?.outdated(nowMs(), store.revision);
    if (revision === undefined || revision <= store.compactRevision || !proposer.isLeader) return;
    // Refused or undecided: a later revision will soon be old enough.
    proposer.propose("compact", { revision }).catch(() => undefined);
  }
}
