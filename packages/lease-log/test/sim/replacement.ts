/**
 * Members replace their data by the same backup, one by one (`Meta.replaces`), between crashes and while a client writes.
 * Either their disks were lost, or they are a running group without data. Earlier disks return for a while.
 */
import { Network, Random, Scheduler, VersionedObject } from "@coracle/sim";
import { metaOfCopy } from "../../src/bootstrap.ts";
import { readRecord } from "../../src/core/in-sync-record.ts";
import type { Position } from "../../src/index.ts";
import type { LeaseValue } from "./elector.ts";
import { ORDINARY_API, ORDINARY_NETWORK } from "./fault-source.ts";
import { NodeDisk, SimNode, type World } from "./node.ts";
import { configOf } from "./world.ts";

const RESTORED = "restored";
const STEPS = 40;
const RECOVERY_MS = 30_000;

const lastProposedOf = ({ core, clock }: SimNode): number => core.status(clock.now()).lastProposedIndex;

export class Replacement implements World {
  readonly scheduler = new Scheduler();
  readonly random: Random;
  readonly network: Network;
  readonly lease: VersionedObject<LeaseValue>;
  readonly ids = ["n0", "n1", "n2"];
  readonly retainEntries = 40;
  readonly hasLongEntries = false;
  readonly isSnapshotCheaper = false;
  readonly problems: string[] = [];
  readonly #nodes = new Map<string, SimNode>();
  readonly #disks = new Map<string, NodeDisk>();
  readonly #formerDisks = new Map<string, NodeDisk>();
  readonly #indexAtStart = new Map<string, number>();
  readonly #installed = new Set<string>();
  /** The members that have applied a client's write to the data that is to be replaced. */
  readonly #occupied = new Set<string>();
  readonly #acknowledged: string[] = [];
  readonly #backupAt: Position;
  #writes = 0;

  constructor(seed: number) {
    this.random = new Random(seed);
    this.network = new Network(this.scheduler, this.random.fork(), ORDINARY_NETWORK);
    this.lease = new VersionedObject(this.scheduler, this.random.fork(), ORDINARY_API);
    this.#backupAt = { epoch: 1 + this.random.int(9), index: 1000 };
    for (const id of this.ids) this.wipe(id);
  }

  /** Returns whether the backup is served. If not, a client's write has come first. */
  run(): boolean {
    this.#until("a group", () => this.#record?.members.length === this.ids.length);
    for (const [id, disk] of this.#disks) this.#formerDisks.set(id, disk);
    const isLost = this.random.chance(0.4);
    if (isLost) for (const id of this.ids) this.wipe(id);
    const firstWrite = this.random.int(this.random.pick([2, 10, STEPS]));
    for (let step = 0; step < STEPS; step++) {
      const id = this.random.pick(this.ids);
      if (step >= firstWrite) this.#write();
      this.#wait(this.random.between(0, this.random.pick([10, 800])));
      if (this.random.chance(0.4)) this.#commit(id);
      else if (this.random.chance(0.2)) this.#crash(id);
      else if (this.#record?.dataId === RESTORED && this.random.chance(0.3)) this.#bootOnFormerDisk(id);
      else this.#boot(id);
    }
    this.#finish();
    return this.#record?.dataId === RESTORED;
  }

  #finish(): void {
    const isSettled = (): boolean => {
      for (const id of this.ids) this.#boot(id);
      for (const id of this.ids) this.#commit(id);
      // Whoever has not taken the copy by now has a client's write, at least in its log.
      return this.#installed.size < this.ids.length || this.#primary?.disk.meta.value.dataId === RESTORED;
    };
    this.#until("the end of the restore", isSettled);
    const isRestored = this.#record?.dataId === RESTORED;
    const holders = isRestored ? [this.#primary?.id] : this.ids.filter((id) => !this.#installed.has(id));
    for (const id of isRestored ? [] : holders)
      if (lastProposedOf(this.node(id)) === 0) this.problems.push(`${id} refuses the copy without a reason`);
    for (const key of [...this.#acknowledged, ...(isRestored ? ["backup"] : [])])
      if (!holders.some((id) => this.#holds(id, key))) this.problems.push(`${key} is lost`);
  }

  #holds(id: string, key: string): boolean {
    const { state, log } = this.#disks.get(id) ?? new NodeDisk("none");
    return state.values.has(key) || log.slice(log.firstIndex, log.lastIndex).some((each) => each.command?.key === key);
  }

  /** As kvstore's installer: a member that has replayed its log stops, and takes the copy if it is still empty. */
  #commit(id: string): void {
    const node = this.node(id);
    if (!node || this.#installed.has(id) || this.#occupied.has(id)) return;
    if (node.applied.index < Math.min(this.#indexAtStart.get(id) ?? 0, lastProposedOf(node))) return;
    const [disk, at] = [new NodeDisk("unused"), this.#backupAt];
    disk.log.reset(at.index);
    disk.log.append([{ epoch: at.epoch, command: undefined, isBase: true }]);
    disk.log.synced(at.index);
    disk.meta.write(
      metaOfCopy({ id, at, group: { dataId: RESTORED, members: this.ids, replaces: this.#record.dataId } }),
    );
    disk.meta.synced();
    disk.state = { at, values: new Map([["backup", "yes"]]) };
    this.#installed.add(id);
    this.#bootOn(id, disk);
  }

  #bootOnFormerDisk(id: string): void {
    const present = this.#disks.get(id);
    this.#bootOn(id, this.#formerDisks.get(id));
    this.#wait(this.random.between(0, 6000));
    this.#write();
    this.#wait(100);
    this.#bootOn(id, present);
  }

  #write(): void {
    for (const node of this.#nodes.values()) {
      const key = `write ${++this.#writes}`;
      node.propose({ id: this.#writes, key, value: "" }, (outcome) => outcome === "ok" && this.#acknowledged.push(key));
    }
  }

  get #record() {
    return readRecord(this.lease.current.value, "in-sync");
  }

  get #primary(): SimNode | undefined {
    return [...this.#nodes.values()].find(({ canRead }) => canRead);
  }

  #wait(ms: number): void {
    this.scheduler.runUntil(this.scheduler.now + ms);
  }

  #until(what: string, isReached: () => boolean): void {
    for (const end = this.scheduler.now + RECOVERY_MS; this.scheduler.now < end; this.#wait(100))
      if (isReached()) return;
    const reasons = [...this.#nodes.values()].map(({ id, abstains }) => `${id}: ${abstains}`);
    this.problems.push(`waited in vain for ${what}; ${reasons.join("; ")}`);
  }

  #crash(id: string): void {
    this.node(id)?.crash();
    this.#nodes.delete(id);
  }

  #boot(id: string): void {
    if (this.node(id)) return;
    const node = new SimNode(this, id, configOf(id), this.#disks.get(id));
    this.#nodes.set(id, node);
    this.#indexAtStart.set(id, lastProposedOf(node));
  }

  #bootOn(id: string, disk: NodeDisk): void {
    this.#crash(id);
    this.#disks.set(id, disk);
    this.#boot(id);
  }

  wipe(id: string): void {
    this.#bootOn(id, new NodeDisk(`data-${this.random.int(1e9)}`));
  }

  node(id: string): SimNode | undefined {
    return this.#nodes.get(id);
  }

  onApplied({ id }: SimNode, _at: Position, command: unknown): void {
    if (command && !this.#installed.has(id)) this.#occupied.add(id);
  }

  onAcknowledged(node: SimNode): void {
    if (node.disk.meta.value.dataId === RESTORED && this.#installed.size < this.ids.length)
      this.onBroken(node, "serves the backup before all have it");
  }

  onBroken({ id }: SimNode, what: string): void {
    this.problems.push(`${id} ${what}`);
  }
}
