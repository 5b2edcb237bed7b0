/** A group of real members in this process: loopback sockets, files in a temporary folder. */
import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { freePort, memoryTmpdir, until } from "@coracle/testing";
import { openRaft, type RaftMember, type RaftOptions } from "../../src/index.ts";
import { ListMachine } from "./machine.ts";

export interface GroupMember {
  readonly id: string;
  readonly raft: RaftMember;
  readonly machine: ListMachine;
}

export const idOf = (number: number): string => number.toString(16).padStart(16, "0");
export const bytes = (text: string): Uint8Array => Buffer.from(text);

/** Short times, which make tests quick. A slow disk may then cost a leader its term, or make a transfer fail. */
const FAST = { tickMs: 10, heartbeatMs: 20, electionMs: 100 };
const STEADY = { ...FAST, electionMs: 5000 };

export class Group {
  readonly members = new Map<number, GroupMember>();
  readonly dir: string;
  readonly #options: Partial<RaftOptions>;
  readonly #ports = new Map<number, number>();
  #bootstrap: number[] = [];

  private constructor(dir: string, options: Partial<RaftOptions>) {
    this.dir = dir;
    this.#options = options;
  }

  static async open(size: number, options: Partial<RaftOptions> = {}): Promise<Group> {
    const group = new Group(await mkdtemp(join(memoryTmpdir(), "raft-")), options);
    group.#bootstrap = Array.from({ length: size }, (_, i) => i + 1);
    for (const number of group.#bootstrap) group.#ports.set(number, await freePort());
    for (const number of group.#bootstrap) await group.start(number);
    return group;
  }

  /** Opens a group with a long election timeout, which is also the time that a transfer of leadership may take. */
  static async openSteady(size: number, options: Partial<RaftOptions> = {}): Promise<Group> {
    const group = await Group.open(size, { ...options, timing: STEADY });
    // Saves waiting for that timeout: one member wins with a short one, and the others elect at once when it crashes.
    for (const timing of [FAST, STEADY]) {
      await group.crash(1);
      await group.start(1, { timing });
      await group.leader();
    }
    return group;
  }

  async describe(number: number) {
    const port = this.#ports.get(number) ?? (await freePort());
    this.#ports.set(number, port);
    return { id: idOf(number), name: `pod-${number}`, address: `127.0.0.1:${port}` };
  }

  /** Gives a stopped member another address. */
  async move(number: number) {
    this.#ports.delete(number);
    return this.describe(number);
  }

  /** Starts a member. If it is not one of the first, it waits until it is added. */
  async start(number: number, options: Partial<RaftOptions> = {}): Promise<GroupMember> {
    const { id } = await this.describe(number);
    const isFirst = this.#bootstrap.includes(number);
    const bootstrap = isFirst ? await Promise.all(this.#bootstrap.map((each) => this.describe(each))) : undefined;
    const machine = options.stateMachine instanceof ListMachine ? options.stateMachine : new ListMachine();
    const raft = await openRaft({
      id,
      clusterId: "blue",
      dir: join(this.dir, String(number)),
      stateMachine: machine,
      bootstrap,
      listen: { host: "127.0.0.1", port: this.#ports.get(number) as number },
      timing: FAST,
      wire: { retryMinMs: 5, retryMaxMs: 50 },
      ...this.#options,
      ...options,
    });
    await raft.start();
    const member = { id, raft, machine };
    this.members.set(number, member);
    return member;
  }

  /** Ends a member as a crash would. */
  async crash(number: number): Promise<void> {
    const { raft } = this.get(number);
    this.members.delete(number);
    await raft.abandon();
  }

  async leave(number: number): Promise<void> {
    const { raft } = this.get(number);
    this.members.delete(number);
    await raft.stop();
  }

  get(number: number): GroupMember {
    const member = this.members.get(number);
    if (!member) throw new RangeError(`${number} is not running`);
    return member;
  }

  get all(): readonly GroupMember[] {
    return [...this.members.values()];
  }

  /** Number of the leader that all running members agree on. */
  async leader(): Promise<number> {
    const agreed = () => new Set(this.all.map(({ raft }) => raft.status().leader));
    const leading = () => [...this.members].find(([, { raft }]) => raft.status().role === "leader")?.[0];
    await until(() => agreed().size === 1 && leading() !== undefined, "one leader");
    return leading() ?? this.leader();
  }

  async followers(): Promise<number[]> {
    const leader = await this.leader();
    return [...this.members.keys()].filter((number) => number !== leader);
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map(({ raft }) => raft.abandon()));
    await rm(this.dir, { recursive: true, force: true });
  }
}
