/**
 * A machine with too little CPU time: now and then, a member gets none for up to a second and a half. No member
 * has failed, so every change of the primary is unnecessary.
 */
import { FaultsOnGoodNetwork } from "./fault-source.ts";

export class CpuStarvation extends FaultsOnGoodNetwork {
  start(): void {
    for (const id of this.group.ids) this.#stall(id);
  }

  protected repair(): void {
    for (const id of this.group.ids) this.group.node(id)?.wake();
  }

  #stall(id: string): void {
    this.later(1000, 5000, () => {
      this.note(`stall ${id}`);
      this.group.node(id)?.sleep();
      this.later(100, 1500, () => {
        this.group.node(id)?.wake();
        this.#stall(id);
      });
    });
  }
}
