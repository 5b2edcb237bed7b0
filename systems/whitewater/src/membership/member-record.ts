/**
 * This pod's persistent bootstrap state (its Paxos promise, vote and cluster), and what it reports to other pods.
 * Changes are made one after the other, and each is on the disk before anyone hears of it.
 */
import { createSerialQueue } from "@coracle/base/async";
import { answerAsk } from "./acceptor.ts";
import type { PodLocations } from "./pod-locations.ts";
import { newDiskId, readRecord, writeRecord } from "./record-file.ts";
import {
  type Ask,
  type DiskRecord,
  NO_BALLOT,
  type Question,
  type Report,
  type Roster,
  type Seat,
  type Verdict,
} from "./types.ts";

/** What a running member knows about its cluster. */
export interface ClusterView {
  hasLeader(): boolean;
  verdictOn(id: string): Promise<Verdict>;
  /** A pod asks to join or for another address. Resolves soon; if possible, once the request is granted. */
  requestSeat(seat: Seat): Promise<void>;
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
  #record: DiskRecord;
  #cluster: ClusterView | undefined;
  readonly #inTurn = createSerialQueue();

  private constructor(options: MemberRecordOptions, record: DiskRecord) {
    this.#options = options;
    this.#record = record;
  }

  static async open(options: MemberRecordOptions): Promise<MemberRecord> {
    return new MemberRecord(options, await readRecord(options.dir));
  }

  get record(): DiskRecord {
    return this.#record;
  }

  get seat(): Seat {
    const { name, address } = this.#options;
    return { id: this.#record.disk, name, address };
  }

  /** From now on, this member's reports include its cluster. */
  takePart(cluster: ClusterView): void {
    this.#cluster = cluster;
  }

  async answer({ from, at, ask: call }: Question): Promise<Report> {
    this.#options.locations.hear({ ...from, ...(at && { at }) });
    await this.ask(call);
    if (call.kind === "join") await this.#cluster?.requestSeat(from);
    return this.report(from.id);
  }

  /** Answers a question on behalf of this pod's own disk. It asks itself whatever it asks others. */
  ask(call: Ask): Promise<void> {
    return this.#change((record) => answerAsk(record, call));
  }

  sit(cluster: Roster): Promise<void> {
    return this.#change((record) => (record.cluster ? record : { ...record, cluster }));
  }

  /** Gives the disk a new id after it has been emptied. */
  renew(): Promise<void> {
    return this.#change(() => ({ disk: newDiskId(), promised: NO_BALLOT }));
  }

  async report(asker: string): Promise<Report> {
    const { size, locations } = this.#options;
    const { promised, accepted, cluster } = this.#record;
    const hasLeader = this.#cluster?.hasLeader() ?? false;
    const you = (await this.#cluster?.verdictOn(asker)) ?? "unknown";
    return {
      self: this.seat,
      ...(locations.self.at && { at: locations.self.at }),
      size,
      promised,
      known: locations.known(),
      ...(accepted && { accepted }),
      ...(cluster && { cluster: { ...cluster, hasLeader, you } }),
    };
  }

  #change(change: (record: DiskRecord) => DiskRecord): Promise<void> {
    const run = async (): Promise<void> => {
      const next = change(this.#record);
      if (next === this.#record) return;
      await writeRecord(this.#options.dir, next);
      this.#record = next;
    };
    return this.#inTurn(run);
  }
}
