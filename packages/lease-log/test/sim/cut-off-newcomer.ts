/** The Lease is deleted, and a member with an empty disk starts where it reaches the API, but none of the others. */
import { readRecord } from "../../src/core/in-sync-record.ts";
import { FaultsOnGoodNetwork } from "./fault-source.ts";

const POLL_MS = 50;

export class CutOffNewcomer extends FaultsOnGoodNetwork {
  start(): void {
    const { ids } = this.group;
    const newcomer = this.random.pick(ids);
    this.when(
      POLL_MS,
      () => this.#record?.members.length === ids.length && this.group.canDeleteLease,
      () => {
        this.group.crash(newcomer);
        this.when(
          POLL_MS,
          () => this.#record?.members.includes(newcomer) === false,
          () => this.later(1000, 2000, () => this.#strike(newcomer)),
        );
      },
    );
  }

  protected repair(): void {
    this.group.network.heal();
    for (const id of this.group.ids) {
      this.group.lease.setAway(id, false);
      this.group.boot(id);
    }
  }

  #strike(newcomer: string): void {
    const { ids, lease, network } = this.group;
    const others = ids.filter((id) => id !== newcomer);
    const dataId = this.#record?.dataId;
    this.note(`the Lease is deleted, and ${newcomer} starts empty and cut off`);
    // Otherwise they would write the Lease again at once.
    for (const id of others)
      if (this.random.chance(0.5)) this.group.crash(id);
      else lease.setAway(id, true);
    network.isolate(newcomer, others);
    lease.delete();
    this.group.wipe(newcomer);
    this.when(
      POLL_MS,
      () => (this.#record?.dataId ?? dataId) !== dataId,
      () => this.problems.push("a second group was founded"),
    );
  }

  get #record() {
    return readRecord(this.group.lease.current.value, "in-sync");
  }
}
