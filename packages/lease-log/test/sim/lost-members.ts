/**
 * Members go and return, so that their disks know different in-sync sets. Then the Lease and one disk are lost for good,
 * and the operator gives that member up while the others come back one by one. Another disk always holds all
 * acknowledged writes, so none may be lost.
 */
import { readRecord } from "../../src/core/in-sync-record.ts";
import { FaultsOnGoodNetwork } from "./fault-source.ts";

const POLL_MS = 50;

export class LostMembers extends FaultsOnGoodNetwork {
  /** The group must recover although a disk is emptied. */
  override readonly hasWiped = false;

  start(): void {
    this.when(
      POLL_MS,
      () => this.#members.length === this.group.ids.length && this.group.canDeleteLease,
      () => this.#shuffle(1 + this.random.int(3)),
    );
  }

  protected repair(): void {
    for (const id of this.group.ids) this.group.boot(id);
  }

  /** One member goes, and the one that went before returns. */
  #shuffle(roundsLeft: number, away?: string): void {
    if (roundsLeft === 0) return void this.when(POLL_MS, this.#canLose, () => this.#lose());
    const id = this.random.pick(this.group.ids.filter((other) => other !== away));
    this.note(`crash ${id}`);
    this.group.crash(id);
    if (away !== undefined) this.later(0, 1000, () => this.group.boot(away));
    this.later(1500, 4000, () => this.#shuffle(roundsLeft - 1, id));
  }

  readonly #canLose = (): boolean => this.#members.filter((id) => this.group.contents(id) === "whole").length >= 2;

  #lose(): void {
    const { ids, lease } = this.group;
    const lost = this.random.pick(this.#members);
    this.note(`all crash; the Lease and the disk of ${lost} are lost`);
    this.group.wipe(lost);
    for (const id of ids) this.group.crash(id);
    lease.delete();
    const annotations = { "in-sync-without": lost };
    this.later(0, 500, () => {
      this.note(`give up ${lost}`);
      lease.overwrite({ holder: undefined, epoch: 0, renewal: 0, handTo: undefined, annotations });
      for (const id of ids) if (id !== lost) this.later(0, 3000, () => this.group.boot(id));
      this.later(0, 6000, () => this.group.boot(lost));
    });
  }

  get #members(): readonly string[] {
    return readRecord(this.group.lease.current.value, "in-sync")?.members ?? [];
  }
}
