/** What all kinds of faults share: the group that they strike, a log, and timers that end with the healing. */
import type { ApiFaults, Network, NetworkFaults, Random, Scheduler, VersionedObject } from "@coracle/sim";
import type { LeaseValue } from "./elector.ts";
import type { NodeDisk, SimNode } from "./node.ts";

export const ORDINARY_NETWORK: NetworkFaults = { loss: 0.02, duplicate: 0.02, minDelayMs: 0.2, maxDelayMs: 15 };
export const ORDINARY_API: ApiFaults = { lostRequest: 0.02, lostAnswer: 0.03, minDelayMs: 1, maxDelayMs: 40 };
export const GOOD_NETWORK: NetworkFaults = { loss: 0, duplicate: 0, minDelayMs: 0.2, maxDelayMs: 5 };
export const GOOD_API: ApiFaults = { lostRequest: 0, lostAnswer: 0, minDelayMs: 1, maxDelayMs: 5 };

/** The group that faults are applied to. */
export interface Group {
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly lease: VersionedObject<LeaseValue>;
  readonly ids: readonly string[];
  readonly canDeleteLease: boolean;
  node(id: string): SimNode | undefined;
  disk(id: string): NodeDisk;
  crash(id: string): void;
  /** Does nothing if the node is running. */
  boot(id: string): void;
  /**
   * What the node's disk holds: nothing, a part of the state that a primary is sending, or everything that it has ever
   * acknowledged.
   */
  contents(id: string): "empty" | "copying" | "whole";
  /** Crashes the node, empties its disk and boots it. */
  wipe(id: string): void;
  /** Replaces the Lease by an older state, as happens when somebody restores etcd or applies a saved object. */
  putLeaseBack(): void;
}

/** What happens to a group during a run, until it is healed. */
export abstract class FaultSource {
  /** The time of each fault, for people who read a failed run. */
  readonly log: string[] = [];
  /** Where the group did not react to a fault as promised. */
  readonly problems: string[] = [];
  /** Whether a disk was emptied. If it was the last one that the record trusts, the group rightly stops. */
  hasWiped = false;
  /** Whether the faults exceed what the guarantees cover. Only `problems` and assertions count then. */
  readonly losesWrites: boolean = false;
  protected readonly group: Group;
  protected readonly random: Random;
  #isHealed = false;

  constructor(group: Group, random: Random) {
    this.group = group;
    this.random = random;
  }

  abstract start(): void;

  /** Undoes the faults that still last. */
  protected abstract repair(): void;

  heal(): void {
    this.#isHealed = true;
    this.repair();
  }

  protected note(what: string): void {
    this.log.push(`${Math.round(this.group.scheduler.now)} ${what}`);
  }

  /** Runs the task after `ms`, unless everything has been healed by then. */
  protected after(ms: number, task: () => void): void {
    this.group.scheduler.after(ms, () => {
      if (!this.#isHealed) task();
    });
  }

  /** Like `after`, with a random time. */
  protected later(minMs: number, maxMs: number, task: () => void): void {
    this.after(this.random.between(minMs, maxMs), task);
  }

  /** Runs the task once the condition holds. */
  protected when(pollMs: number, condition: () => boolean, task: () => void): void {
    if (condition()) task();
    else this.later(pollMs, pollMs, () => this.when(pollMs, condition, task));
  }
}

/** For runs in which network and API lose nothing, so that each reaction of the group has one cause. */
export abstract class FaultsOnGoodNetwork extends FaultSource {
  constructor(group: Group, random: Random) {
    super(group, random);
    group.network.faults = GOOD_NETWORK;
    group.lease.faults = GOOD_API;
  }
}
