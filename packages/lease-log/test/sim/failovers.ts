/**
 * Each primary is lost as soon as it leads: killed, stalled, cut off, or well but without the API. All other faults
 * also happen around that moment, so a run spends most of its time on failovers.
 */
import { FaultSource, GOOD_API, GOOD_NETWORK, ORDINARY_API, ORDINARY_NETWORK } from "./fault-source.ts";

const POLL_MS = 20;
/** A primary that still leads after this time has survived its loss, and is lost once more. */
const TIMEOUT_MS = 2000;

export class Failovers extends FaultSource {
  start(): void {
    this.#whenLed(0, 0, (primary) => this.#strike(primary));
  }

  protected repair(): void {
    const { network, lease, ids } = this.group;
    network.heal();
    network.faults = GOOD_NETWORK;
    lease.faults = GOOD_API;
    for (const id of ids) {
      lease.setAway(id, false);
      this.group.node(id)?.wake();
      this.group.boot(id);
    }
  }

  /**
   * Takes the primary away for a while, and may disturb another member too. The next loss follows once another member
   * leads.
   */
  #strike(primary: string): void {
    const others = this.group.ids.filter((id) => id !== primary);
    const other = this.random.pick(others);
    const epoch = this.#epochOf(primary);
    if (this.random.chance(0.4)) this.random.pick(this.#troubles)(other, others);
    this.later(0, 150, () => {
      this.random.pick(this.#losses)(primary, others);
      if (this.random.chance(0.3)) this.later(0, 1200, () => this.random.pick(this.#troubles)(other, others));
      this.#whenLed(epoch, 0, (next) => this.#strike(next));
    });
  }

  readonly #losses: readonly ((primary: string, others: readonly string[]) => void)[] = [
    (id) => this.#crash(id, 5, 200),
    (id) => this.#crash(id, 300, 2500),
    (id) => this.#stall(id, 700, 2500),
    (id, others) => this.#isolate(id, others),
    (id, others) => {
      this.#away([id]);
      this.#isolate(id, others);
    },
    (id) => {
      this.note(`release ${id}`);
      this.group.node(id)?.releaseLease();
    },
    (id, others) => {
      this.note(`hand over ${id}`);
      this.group.node(id)?.handOver(this.random.pick(others));
      this.later(0, 60, () => this.#crash(id, 5, 800));
    },
  ];

  readonly #troubles: readonly ((id: string, others: readonly string[]) => void)[] = [
    (id) => this.#crash(id, 5, 200),
    (id) => this.#stall(id, 50, 1200),
    (id, others) => {
      const to = others.find((other) => other !== id) ?? id;
      this.note(`cut ${to} from ${id}`);
      this.group.network.cut(id, to);
      this.later(200, 1500, () => this.group.network.heal());
    },
    () => this.#away(this.group.ids),
    (id) => this.#away([id]),
    (id) => {
      this.note(`late API ${id}`);
      this.group.lease.faults = { ...ORDINARY_API, lostAnswer: 0.3, maxDelayMs: 700 };
      this.later(300, 2000, () => {
        this.group.lease.faults = ORDINARY_API;
      });
    },
    (id) => {
      this.note(`late messages ${id}`);
      this.group.network.faults = { ...ORDINARY_NETWORK, loss: 0.2, maxDelayMs: 300 };
      this.later(200, 1500, () => {
        this.group.network.faults = ORDINARY_NETWORK;
      });
    },
  ];

  #crash(id: string, minMs: number, maxMs: number): void {
    if (!this.group.node(id)) return;
    this.note(`crash ${id}`);
    this.group.crash(id);
    this.later(minMs, maxMs, () => this.group.boot(id));
  }

  #stall(id: string, minMs: number, maxMs: number): void {
    this.note(`stall ${id}`);
    this.group.node(id)?.sleep();
    this.later(minMs, maxMs, () => this.group.node(id)?.wake());
  }

  #isolate(id: string, others: readonly string[]): void {
    this.note(`isolate ${id}`);
    this.group.network.isolate(id, others);
    this.later(900, 2500, () => this.group.network.heal());
  }

  #away(ids: readonly string[]): void {
    this.note(`API away for ${ids.join(" ")}`);
    for (const id of ids) this.group.lease.setAway(id, true);
    this.later(100, 1500, () => {
      for (const id of ids) this.group.lease.setAway(id, false);
    });
  }

  /**
   * Runs the task once a newer epoch has begun, usually after its promises were declared, or once the primary has
   * survived its loss.
   */
  #whenLed(former: number, waitedMs: number, task: (primary: string) => void): void {
    const epoch = waitedMs > TIMEOUT_MS ? 0 : former;
    const primary = this.group.ids.find(
      (id) => this.group.node(id)?.core.isEpochCommitted && this.#epochOf(id) > epoch,
    );
    if (primary !== undefined && (this.#isPromised || waitedMs > TIMEOUT_MS || this.random.chance(0.02))) task(primary);
    else this.later(POLL_MS, POLL_MS, () => this.#whenLed(former, waitedMs + POLL_MS, task));
  }

  get #isPromised(): boolean {
    const { value } = this.group.lease.current;
    return (
      value?.annotations["in-sync"]?.includes(`"epoch":${value.epoch},`) === true &&
      value.annotations["in-sync"].includes("isPromised")
    );
  }

  #epochOf(id: string): number {
    return this.group.node(id)?.core.leadingEpoch ?? 0;
  }
}
