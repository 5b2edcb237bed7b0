/**
 * This pod's persistent bootstrap state (its Paxos promise, vote and cluster), and what it reports to other pods.
 * Changes are made one after the other, and each is on the disk before anyone hears of it.
 */
import { createSerialQueue } from "@coracle/base/async";
import type { Damage } from "@coracle/base/integrity";
import { applyAction } from "./acceptor.ts";
import type { PodLocations } from "./pod-locations.ts";
import { type LoadedRecord, newDiskId, readRecord, scrubRecord, writeRecord } from "./record-file.ts";
import {
  type BootstrapAction,
  type BootstrapRequest,
  type BootstrapState,
  type InitialCluster,
  type MemberIdentity,
  type MembershipStatus,
  NO_BALLOT,
  type PodReport,
} from "./types.ts";

/** What a running member knows about its cluster. */
export interface ClusterView {
  hasLeader(): boolean;
  membershipStatusOf(id: string): Promise<MembershipStatus>;
  /** A pod asks to join or for another address. Resolves soon; if possible, once the request is granted. */
  requestJoin(identity: MemberIdentity): Promise<void>;
}

export interface MemberRecordOptions {
  readonly dir: string;
  readonly name: string;
  readonly address: string;
  readonly size: number;
  readonly locations: PodLocations;
}

export class MemberRecord {
  readonly #options: MemberRecordOptions;
  #record: BootstrapState;
  #repairedAtStart: Damage | undefined;
  #cluster: ClusterView | undefined;
  readonly #enqueue = createSerialQueue();

  private constructor(options: MemberRecordOptions, { record, repaired }: LoadedRecord) {
    this.#repairedAtStart = repaired;
    this.#options = options;
    this.#record = record;
  }

  static async open(options: MemberRecordOptions): Promise<MemberRecord> {
    return new MemberRecord(options, await readRecord(options.dir));
  }

  get record(): BootstrapState {
    return this.#record;
  }

  get identity(): MemberIdentity {
    const { name, address } = this.#options;
    return { id: this.#record.disk, name, address };
  }

  /** From now on, this member's reports include its cluster. */
  attachCluster(cluster: ClusterView): void {
    this.#cluster = cluster;
  }

  async answer({ from, at, ask: action }: BootstrapRequest): Promise<PodReport> {
    this.#options.locations.noteDirect({ ...from, ...(at && { at }) });
    await this.apply(action);
    if (action.kind === "join") await this.#cluster?.requestJoin(from);
    return this.report(from.id);
  }

  /** Applies a bootstrap request to this pod's own record. A proposer is also one of its own acceptors. */
  apply(action: BootstrapAction): Promise<void> {
    return this.#change((record) => applyAction(record, action));
  }

  recordCluster(cluster: InitialCluster): Promise<void> {
    return this.#change((record) => (record.cluster ? record : { ...record, cluster }));
  }

  /** Checks the file, and writes it anew if need be. Resolves with what was repaired since the last call. */
  async scrub(): Promise<Damage | undefined> {
    const earlier = this.#repairedAtStart;
    this.#repairedAtStart = undefined;
    return (await this.#enqueue(() => scrubRecord(this.#options.dir, this.#record))) ?? earlier;
  }

  /** Gives the disk a new id after it has been emptied. */
  takeNewId(): Promise<void> {
    return this.#change(() => ({ disk: newDiskId(), promised: NO_BALLOT }));
  }

  async report(askerId: string): Promise<PodReport> {
    const { size, locations } = this.#options;
    const { promised, accepted, cluster } = this.#record;
    const hasLeader = this.#cluster?.hasLeader() ?? false;
    const askerStatus = (await this.#cluster?.membershipStatusOf(askerId)) ?? "unknown";
    return {
      self: this.identity,
      ...(locations.self.at && { at: locations.self.at }),
      size,
      promised,
      known: locations.known(),
      ...(accepted && { accepted }),
      ...(cluster && { cluster: { ...cluster, hasLeader, you: askerStatus } }),
    };
  }

  #change(change: (record: BootstrapState) => BootstrapState): Promise<void> {
    const run = async (): Promise<void> => {
      const next = change(this.#record);
      if (next === this.#record) return;
      await writeRecord(this.#options.dir, next);
      this.#record = next;
    };
    return this.#enqueue(run);
  }
}
