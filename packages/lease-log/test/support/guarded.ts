/** A group whose members run under `guardData`, keep their state in a file, and reopen when they are asked to. */
import { hash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkedJson, parseCheckedJson } from "@coracle/base/integrity";
import { freePort, until } from "@coracle/testing";
import {
  type DataGuard,
  type DataGuardOptions,
  type Entry,
  type GuardedLogOptions,
  guardData,
  type MemberLog,
} from "../../src/index.ts";
import { bytes, Directory, FAST } from "./group.ts";
import { MemoryElection, memoryLease } from "./lease.ts";
import { ListMachine } from "./machine.ts";

export const STATE_FILE = "state.json";
const PART_ITEMS = 2;

const readImage = (path: string) => parseCheckedJson(readFileSync(path, "utf8"), path) as never;

class FileMachine extends ListMachine {
  digestVersion = 0;
  /** The command that makes `apply` throw. */
  poison = "poison";
  readonly #path: string;

  constructor(path: string) {
    super(existsSync(path) ? { image: readImage(path) } : undefined);
    this.#path = path;
  }

  /** Refuses the whole batch, so `applied` does not tell which entry is to blame. */
  override apply(entries: readonly Entry[]) {
    if (entries.some(({ command }) => String(command) === this.poison)) throw new RangeError("poisoned");
    return super.apply(entries);
  }

  override async flush() {
    await super.flush();
    writeFileSync(this.#path, checkedJson(this.disk.image));
  }

  async scrub() {
    if (existsSync(this.#path)) readImage(this.#path);
  }

  digest(cursor = "0") {
    const end = Number(cursor) + PART_ITEMS;
    const digest = hash("sha1", this.list.slice(Number(cursor), end).join());
    return { digest, next: end < this.list.length ? String(end) : undefined };
  }
}

export class GuardedMember {
  readonly id: string;
  readonly dir: string;
  guard!: DataGuard;
  machine!: FileMachine;
  election!: MemoryElection;
  log: MemberLog | undefined;
  /** Resolves with the error, if `open` rejects. */
  opened: Promise<unknown> | undefined;
  readonly #group: GuardedGroup;

  constructor(group: GuardedGroup, id: string, dir: string) {
    this.#group = group;
    this.id = id;
    this.dir = dir;
  }

  /** Does not wait for the data to open. */
  async start(options: Partial<DataGuardOptions> = {}): Promise<void> {
    const { id, dir } = this;
    const { peers } = this.#group;
    const port = await freePort();
    const restart = () => {
      this.opened = this.#open().catch((error) => error);
    };
    const address = { host: "127.0.0.1", port };
    this.guard = await guardData({ id, dir, stateFiles: [STATE_FILE], peers, ...address, restart, ...options });
    peers.set(id, port);
    restart();
  }

  async #open(): Promise<void> {
    await this.#close();
    this.election = new MemoryElection(this.id, this.#group.lease);
    const log = await this.guard.open(() => {
      this.machine = new FileMachine(join(this.dir, STATE_FILE));
      const parts = { arbiter: this.election, stateMachine: this.machine, wire: { retryMinMs: 5, retryMaxMs: 50 } };
      return this.guard.openLog({ ...parts, mode: "sync", timing: FAST, ...this.#group.options });
    });
    this.election.candidacy = (record) => log.candidacy(record);
    await log.start();
    this.election.start();
    this.log = log;
  }

  async #close(): Promise<void> {
    const { log } = this;
    this.log = undefined;
    this.election?.kill();
    await log?.abandon();
  }

  async crash(): Promise<void> {
    await Promise.all([this.#close(), this.guard.stop(), this.opened]);
    await this.#close();
  }

  abstains(why: RegExp): Promise<unknown> {
    return until(() => why.test(this.election.lastAbstention ?? ""), `${this.id} to abstain with ${why}`);
  }
}

export class GuardedGroup {
  readonly lease = memoryLease();
  readonly peers = new Directory();
  readonly members: GuardedMember[];
  readonly options: Partial<GuardedLogOptions>;

  constructor(dir: string, size: number, options: Partial<GuardedLogOptions> = {}) {
    this.options = options;
    this.members = ["a", "b", "c"].slice(0, size).map((id) => new GuardedMember(this, id, join(dir, id)));
  }

  get primary(): GuardedMember | undefined {
    return this.members.find(({ log }) => log?.canRead());
  }

  async start(options?: Partial<DataGuardOptions>): Promise<void> {
    for (const member of this.members) await member.start(options);
  }

  /** Waits until all are in sync and hold these commands. Returns the primary first. */
  async holds(list: readonly string[]): Promise<[GuardedMember, GuardedMember, GuardedMember]> {
    const isWell = ({ id, log, guard, machine }: GuardedMember) =>
      log &&
      this.primary?.log?.status().inSync.includes(id) &&
      log.status().staleMs < Infinity &&
      !guard.problem() &&
      machine.list.join() === list.join();
    await until(() => this.members.every(isWell), `all members to hold [${list}]`);
    return [...new Set([this.primary, ...this.members])] as never;
  }

  async write(...commands: string[]): Promise<void> {
    await until(() => this.primary !== undefined, "a primary");
    await this.primary?.log?.proposeAll(commands.map(bytes));
  }

  annotate(key: string, value: string): void {
    const { record } = this.lease;
    if (record) this.lease.record = { ...record, annotations: { ...record.annotations, [key]: value } };
  }

  async cutPower(): Promise<void> {
    await Promise.all(this.members.map((member) => member.crash()));
    this.lease.expiresAt = -Infinity;
  }
}
