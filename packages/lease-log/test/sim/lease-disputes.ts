/**
 * Repeats one combination of faults that fast failover must survive. The primary cannot reach the API, so it does not
 * learn that its Lease is taken. Another member cannot hear the primary, so it takes the Lease. Before it receives the
 * API's answer, if it ever does, the two hear each other again. Then nobody hears the primary, which relies on the
 * promises that it has just received.
 */
import type { ApiFaults } from "@coracle/sim";
import { FaultSource, GOOD_API, GOOD_NETWORK } from "./fault-source.ts";

const LATE_ANSWERS: ApiFaults = { lostRequest: 0, lostAnswer: 0.2, minDelayMs: 5, maxDelayMs: 700 };
const POLL_MS = 10;

export class LeaseDisputes extends FaultSource {
  start(): void {
    this.when(
      POLL_MS,
      () => this.#members.length === this.group.ids.length,
      () => this.later(0, 300, () => this.#begin()),
    );
  }

  protected repair(): void {
    this.#calm();
  }

  #begin(): void {
    const { network, lease, ids } = this.group;
    const { holder } = lease.current.value ?? {};
    if (holder === undefined) {
      this.start();
      return;
    }
    const others = ids.filter((id) => id !== holder);
    const rival = this.random.pick(others);
    this.note(`dispute between ${holder} and ${rival}`);
    lease.setAway(holder, true);
    lease.faults = LATE_ANSWERS;
    network.cut(holder, rival);
    this.when(
      POLL_MS,
      () => lease.current.value?.holder === rival,
      () => this.#meet(holder, rival, others),
    );
    this.later(5000, 6000, () => {
      this.#calm();
      this.start();
    });
  }

  /**
   * Lets the two hear each other again. Then the rival's term begins late, or the rival forgets its promises, or it
   * releases the Lease without ever having led.
   */
  #meet(former: string, rival: string, others: readonly string[]): void {
    const { network, lease } = this.group;
    network.heal();
    const isolate = (): void => {
      this.note(`isolate ${former}`);
      network.isolate(former, others);
    };
    const ends: (() => void)[] = [
      () => this.later(20, 900, isolate),
      () =>
        this.later(300, 900, () => {
          lease.faults = GOOD_API;
          this.#restart(rival);
          this.later(0, 60, isolate);
        }),
      () => {
        this.#releaseLease(rival);
        this.when(
          POLL_MS,
          () => lease.current.value?.holder === undefined,
          () => this.later(0, 60, isolate),
        );
      },
    ];
    this.random.pick(ends)();
  }

  #restart(id: string): void {
    this.note(`restart ${id}`);
    this.group.crash(id);
    this.later(5, 100, () => this.group.boot(id));
  }

  /** Makes the member release the Lease as soon as it knows that it holds it. */
  #releaseLease(id: string): void {
    const { lease } = this.group;
    if (lease.current.value?.holder !== id) return;
    lease.faults = { ...LATE_ANSWERS, maxDelayMs: 50 };
    this.group.node(id)?.releaseLease();
    this.later(POLL_MS, POLL_MS, () => this.#releaseLease(id));
  }

  #calm(): void {
    const { network, lease, ids } = this.group;
    network.heal();
    network.faults = GOOD_NETWORK;
    lease.faults = GOOD_API;
    for (const id of ids) {
      lease.setAway(id, false);
      this.group.boot(id);
    }
  }

  get #members(): readonly string[] {
    const text = this.group.lease.current.value?.annotations["in-sync"] ?? "{}";
    return (JSON.parse(text) as { members?: string[] }).members ?? [];
  }
}
