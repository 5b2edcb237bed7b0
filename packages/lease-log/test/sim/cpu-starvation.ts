/**
 * A machine with too little processor time: now and then, a member gets none for up to a second and a half. No member
 * has failed, so every change of the primary is unnecessary.
 */
import type { Random } from "@coracle/sim";
import { type FaultSource, GOOD_API, GOOD_NETWORK, type Group } from "./faults.ts";

export class CpuStarvation implements FaultSource {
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
    for (const id of this.#group.ids) this.#stall(id);
  }

  heal(): void {
    this.#isHealed = true;
    for (const id of this.#group.ids) this.#group.node(id)?.wake();
  }

  #stall(id: string): void {
    this.#later(1000, 5000, () => {
      this.log.push(`${Math.round(this.#group.scheduler.now)} stall ${id}`);
      this.#group.node(id)?.sleep();
      this.#later(100, 1500, () => {
        this.#group.node(id)?.wake();
        this.#stall(id);
      });
    });
  }

  #later(minMs: number, maxMs: number, task: () => void): void {
    this.#group.scheduler.after(this.#random.between(minMs, maxMs), () => {
      if (!this.#isHealed) task();
    });
  }
}
