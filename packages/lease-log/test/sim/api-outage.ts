/**
 * The Kubernetes API becomes unavailable for all members and returns late, while members stall now and then, as on a
 * machine with too little CPU time. Nothing else happens, so members that can talk to each other must continue.
 */
import { FaultSource, GOOD_API, GOOD_NETWORK } from "./fault-source.ts";

/**
 * The longest stall, which is three fifths of a term. Only one member stalls at a time. In between, all members have
 * enough time to talk, even if a message is lost.
 */
const STALL_MS = 1200;
const BETWEEN_MS = 400;
const LATE_API = { ...GOOD_API, minDelayMs: 1500, maxDelayMs: 4000 };

export class ApiOutage extends FaultSource {
  start(): void {
    this.#stall();
    this.later(5000, 6000, () => this.#leave());
  }

  protected repair(): void {
    this.group.network.faults = GOOD_NETWORK;
    this.#back();
    for (const id of this.group.ids) this.group.node(id)?.wake();
  }

  #leave(): void {
    this.note("API away");
    for (const id of this.group.ids) this.group.lease.setAway(id, true);
    this.later(5000, 9000, () => {
      this.#back();
      this.note("API late");
      this.group.lease.faults = LATE_API;
    });
  }

  #back(): void {
    this.group.lease.faults = GOOD_API;
    for (const id of this.group.ids) this.group.lease.setAway(id, false);
  }

  #stall(): void {
    this.later(BETWEEN_MS, 3 * BETWEEN_MS, () => {
      const id = this.random.pick(this.group.ids);
      this.note(`stall ${id}`);
      this.group.node(id)?.sleep();
      this.later(STALL_MS / 2, STALL_MS, () => {
        this.group.node(id)?.wake();
        this.#stall();
      });
    });
  }
}
