/**
 * Members other than the primary go and return, on a machine that is so busy that each write to a disk takes up to a
 * second. The primary is well, so nobody may take its place.
 */
import { FaultsOnGoodNetwork } from "./fault-source.ts";

/** How many times slower disks are. An ordinary sync takes up to 8 ms. */
const SLOWER = 150;

export class ReplicaRestarts extends FaultsOnGoodNetwork {
  start(): void {
    this.later(2000, 3000, () => this.#restart());
  }

  protected repair(): void {
    for (const id of this.group.ids) this.group.boot(id);
    this.#setDisks(1);
  }

  #restart(): void {
    this.#setDisks(SLOWER);
    const others = this.group.ids.filter((id) => this.group.node(id)?.core.isLeading === false);
    const id = others.length === this.group.ids.length - 1 ? this.random.pick(others) : undefined;
    if (id !== undefined) {
      this.note(`restart ${id}`);
      this.group.crash(id);
      this.later(5, 1500, () => {
        this.group.boot(id);
        this.#setDisks(SLOWER);
      });
    }
    this.later(3000, 6000, () => this.#restart());
  }

  #setDisks(delay: number): void {
    for (const id of this.group.ids) {
      const node = this.group.node(id);
      if (node) node.diskDelay = delay;
    }
  }
}
