/**
 * Members other than the primary go and return, on a machine that is so busy that each write to a disk takes up to a
 * second. The primary is well, so nobody may take its place.
 */
import type { Random } from "@coracle/sim";
import { type FaultSource, GOOD_API, GOOD_NETWORK, type Group } from "./faults.ts";

/** How many times slower disks are. An ordinary sync takes up to 8 ms. */
const SLOWER = 150;

export class ReplicaRestarts implements FaultSource {
  readonly log: string[] = [];
  readonly hasWiped = false;
  readonly #group: Group;
  readonly #random: Random;
  #isHealed = false;

  constructor(group: Group, random: Random) {
    this.#group = group;
    this.#random = random;
    group.network.faults = GOOD_NETWORK;
    group.lease.faults = GOOD_API;
  }

  start(): void {
    this.#later(2000, 3000, () => this.#restart());
  }

  heal(): void {
    this.#isHealed = true;
    for (const id of this.#group.ids) this.#group.boot(id);
    this.#setDisks(1);
  }

  #restart(): void {
    this.#setDisks(SLOWER);
    const others = this.#group.ids.filter((id) => this.#group.node(id)?.core.isLeading === false);
    const id = others.length === this.#group.ids.length - 1 ? this.#random.pick(others) : undefined;
    if (id !== undefined) {
      this.log.push(`${Math.round(this.#group.scheduler.now)} restart ${id}`);
      this.#group.crash(id);
      this.#later(5, 1500, () => {
        this.#group.boot(id);
        this.#setDisks(SLOWER);
      });
    }
    this.#later(3000, 6000, () => this.#restart());
  }

  #setDisks(delay: number): void {
    for (const id of this.#group.ids) {
      const node = this.#group.node(id);
      if (node) node.diskDelay = delay;
    }
  }

  #later(minMs: number, maxMs: number, task: () => void): void {
    this.#group.scheduler.after(this.#random.between(minMs, maxMs), () => {
      if (!this.#isHealed) task();
    });
  }
}
