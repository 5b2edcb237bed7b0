/**
 * Members are busy for long, alone or together, and in the end one is lost. Nothing else happens, so every reaction of
 * the group is known: none to a busy member, a quick one to a dead member, and one within 15 s to a member that hangs.
 */
import { readRecord } from "../../src/core/in-sync-record.ts";
import { TTL_MS } from "./elector.ts";
import { FaultsOnGoodNetwork } from "./fault-source.ts";
import type { SimNode } from "./node.ts";

const POLL_MS = 20;
/** Below `maxBusyMs` by what clocks may differ. */
const MAX_WORK_MS = 8000;
const ROUNDS = 3;
const HUNG_MS = 15_000;
/** Promises last 800 ms here. A member that waited for the Lease to end would need longer than this. */
const FAST_MS = 1500;
const LEASE_MS = TTL_MS + 1500;

type Loss = readonly [name: string, isQuick: boolean, strike: (node: SimNode) => void];

export class LongWork extends FaultsOnGoodNetwork {
  #isFast = false;
  #isDone = false;

  start(): void {
    for (const id of this.group.ids) (this.group.node(id) as SimNode).diskStalls = 0;
    this.#whenSettled(() => {
      this.#isFast = this.#lease.isPromised;
      this.#work(ROUNDS);
    });
  }

  protected repair(): void {
    if (!this.#isDone) this.problems.push("the run ended before its last fault did");
    this.group.network.heal();
    for (const id of this.group.ids) {
      this.group.node(id)?.setDiskHung(false);
      this.group.node(id)?.wake();
      this.group.boot(id);
    }
  }

  #work(roundsLeft: number): void {
    if (roundsLeft === 0) return void this.#lose();
    const { holder } = this.#lease;
    const first = this.random.pick([holder ?? "", ...this.group.ids]);
    const busy = this.group.ids.filter((id) => id === first || this.random.chance(0.3));
    let left = busy.length;
    for (const id of busy)
      this.after(this.random.between(0, 500), () => {
        const ms = this.random.between(500, MAX_WORK_MS);
        this.note(`${id} is busy for ${Math.round(ms)} ms`);
        this.group.node(id)?.block();
        this.after(ms, () => {
          this.group.node(id)?.wake();
          left--;
        });
      });
    const isChanged = () => this.#lease.holder !== holder || this.#lease.members.length < this.group.ids.length;
    this.#when(
      () => left === 0 || isChanged(),
      () =>
        this.#whenSettled(() => this.#work(roundsLeft - 1), isChanged, `${busy.join()} busy: the group has changed`),
    );
  }

  readonly #losses: readonly Loss[] = [
    ["is killed", true, ({ id }) => this.group.crash(id)],
    ["is paused", true, (node) => node.sleep()],
    ["hangs", false, (node) => node.block()],
    ["has a disk that hangs", false, (node) => node.setDiskHung(true)],
    ["is killed while busy", true, (node) => this.#whileBusy(node, () => this.group.crash(node.id))],
    ["is paused while busy", true, (node) => this.#whileBusy(node, () => node.sleep())],
    ["is cut off while busy", true, (node) => this.#whileBusy(node, () => this.#isolate(node.id))],
  ];

  #struckAt = 0;

  #whileBusy(node: SimNode, strike: () => void): void {
    const ms = this.random.between(500, 2000);
    node.block();
    this.#struckAt += ms;
    this.after(ms, strike);
  }

  #isolate(id: string): void {
    const others = this.group.ids.filter((other) => other !== id);
    this.group.network.isolate(id, others);
  }

  /** A primary that is lost must be replaced in time, and a replica removed from the record unless writes need it. */
  #lose(): void {
    const { holder = "" } = this.#lease;
    const id = this.random.chance(0.7) ? holder : this.random.pick(this.group.ids);
    const [name, isQuick, strike] = this.random.pick(this.#losses);
    const quickMs = this.#isFast ? FAST_MS : LEASE_MS;
    const withinMs = isQuick ? quickMs : HUNG_MS;
    this.note(`${id} ${name}`);
    this.#struckAt = this.group.scheduler.now;
    strike(this.group.node(id) as SimNode);
    const isGone = () =>
      id === holder ? this.#primary !== undefined && this.#primary !== id : !this.#lease.members.includes(id);
    this.#when(
      () => isGone() || this.group.scheduler.now - this.#struckAt > withinMs,
      () => {
        if (!isGone()) this.problems.push(`${id} ${name}, and still counts after ${withinMs} ms`);
        this.#isDone = true;
      },
    );
  }

  get #lease() {
    const { value } = this.group.lease.current;
    const { members = [], isPromised = false } = readRecord(value, "in-sync") ?? {};
    return { holder: value?.holder, members, isPromised };
  }

  /** The holder of the Lease, once it leads. */
  get #primary(): string | undefined {
    const { holder = "" } = this.#lease;
    return this.group.node(holder)?.core.isLeading ? holder : undefined;
  }

  /** Runs the task two seconds after all are in sync, unless `isWrong` becomes true before. */
  #whenSettled(task: () => void, isWrong = () => false, problem = ""): void {
    let calmMs = 0;
    const isSettled = () => {
      calmMs = this.#primary && this.#lease.members.length === this.group.ids.length ? calmMs + POLL_MS : 0;
      return calmMs >= 2000;
    };
    this.#when(
      () => isWrong() || isSettled(),
      () => (isWrong() ? this.problems.push(`${problem} to ${JSON.stringify(this.#lease)}`) : task()),
    );
  }

  #when(isSo: () => boolean, task: () => void): void {
    if (isSo()) task();
    else this.after(POLL_MS, () => this.#when(isSo, task));
  }
}
