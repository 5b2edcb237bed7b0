/**
 * Runs members as processes on the loopback interface, so that they can be killed, paused and measured. This process
 * holds the Lease.
 */

import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import { compiledPath } from "@coracle/base/threads";
import { memoryLease } from "@coracle/pod";
import { readStatus } from "../client/status.ts";
import { KvStoreError } from "../errors.ts";
import type { FromMember, PeerAddress, ToMember } from "./messages.ts";

const HOST = "127.0.0.1";
const PROGRAM = compiledPath("./member.js", import.meta.url);

export interface ProcessGroupOptions {
  /** The folder in which the members' data folders are created. */
  readonly dir: string;
  /** Data folders of single members, by id, which are used instead. */
  readonly dirs?: Readonly<Record<string, string>>;
  /** Fixed replication ports, by id. Only at such a port do the others find a member that waits for its repair. */
  readonly replicationPorts?: Readonly<Record<string, number>>;
  /** Default 1 s. */
  readonly leaseMs?: number;
  /** Flags of `kvstore server` for every member. */
  readonly flags?: readonly string[];
  /** Flags of Node, such as `--cpu-prof`. */
  readonly nodeFlags?: readonly string[];
  /** The path of a bundle of member.js, which is run instead. */
  readonly program?: string | undefined;
  /** Called for each line that a member logs. */
  readonly onLine?: (id: string, line: string) => void;
}

export interface MemberProcess {
  readonly id: string;
  readonly pid: number;
  readonly port: number;
  readonly address: PeerAddress;
  readonly child: ChildProcess;
  /** Resolves with the exit code, or null after a signal, once the process is gone. */
  kill(signal: NodeJS.Signals): Promise<number | null>;
}

export class ProcessGroup implements AsyncDisposable {
  readonly #options: ProcessGroupOptions;
  readonly #lease = memoryLease("kvstore-leader");
  readonly #members = new Map<string, MemberProcess>();
  /** All processes, also those that don't accept connections yet. */
  readonly #children = new Map<ChildProcess, Promise<unknown>>();
  readonly #healthPorts = new Map<string, number>();

  constructor(options: ProcessGroupOptions) {
    this.#options = options;
  }

  get members(): readonly MemberProcess[] {
    return [...this.#members.values()];
  }

  dirOf(id: string): string {
    return this.#options.dirs?.[id] ?? join(this.#options.dir, id);
  }

  /** Undefined while the member's process does not run. */
  healthPortOf(id: string): number | undefined {
    return this.#healthPorts.get(id);
  }

  /** The running member that holds the Lease. */
  async holder(): Promise<MemberProcess | undefined> {
    const lease = await this.#lease.read(new AbortController().signal);
    return this.#members.get(lease?.spec?.holderIdentity ?? "");
  }

  /** The annotations of the Lease. */
  async annotations(): Promise<Readonly<Record<string, string>>> {
    const lease = await this.#lease.read(new AbortController().signal);
    return lease?.metadata?.annotations ?? {};
  }

  /** The group's status as the primary reports it; undefined while there is no primary. */
  async status(): Promise<Awaited<ReturnType<typeof readStatus>> | undefined> {
    const holder = await this.holder();
    if (!holder) return undefined;
    const target = { host: HOST, port: holder.port, timeoutMs: 5000 };
    const status = await readStatus(target).catch(() => undefined);
    return status?.role === "primary" ? status : undefined;
  }

  /** Resolves once the member accepts connections. If it ends before, rejects with its output. */
  start(id: string): Promise<MemberProcess> {
    const { leaseMs = 1000, flags = [], nodeFlags = [], replicationPorts, onLine } = this.#options;
    const ports = ["--port", "0", "--health-port", "0", "--replication-port", String(replicationPorts?.[id] ?? 0)];
    const argv = ["--data-dir", this.dirOf(id), ...ports, ...flags];
    const child = fork(this.#options.program ?? PROGRAM, [id, String(leaseMs), ...argv], {
      execArgv: [...nodeFlags],
      env: { PATH: process.env.PATH, HOME: process.env.HOME },
      stdio: ["ignore", "pipe", "pipe", "ipc"],
    });
    let output = "";
    for (const stream of [child.stdout, child.stderr])
      stream?.on("data", (chunk: Buffer) => {
        output = (output + chunk).slice(-100_000);
        for (const line of String(chunk).split("\n")) if (line !== "") onLine?.(id, line);
      });
    const exited = new Promise<number | null>((resolve) => child.once("exit", resolve));
    this.#children.set(child, exited);
    return new Promise((resolve, reject) => {
      child.on("message", (message: FromMember) => {
        if (message.type === "lease") return void this.#answer(child, message);
        if (message.type === "listening") return resolve(this.#add(id, child, message, exited));
        this.#healthPorts.set(id, message.healthPort);
        this.#publish();
      });
      void exited.then((code) => {
        this.#children.delete(child);
        this.#healthPorts.delete(id);
        if (this.#members.get(id)?.child === child) this.#remove(id);
        reject(new KvStoreError("closed", `${id} exited with ${code}: ${output}`));
      });
    });
  }

  async killAll(): Promise<void> {
    for (const child of this.#children.keys()) child.kill("SIGKILL");
    await Promise.all(this.#children.values());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.killAll();
  }

  #add(
    id: string,
    child: ChildProcess,
    { port, replicationPort }: FromMember & { type: "listening" },
    exited: Promise<number | null>,
  ): MemberProcess {
    const address = { id, host: HOST, port: replicationPort, clientPort: port };
    const kill = (signal: NodeJS.Signals) => {
      child.kill(signal);
      return exited;
    };
    const member = { id, pid: child.pid ?? 0, port, address, child, kill };
    this.#members.set(id, member);
    this.#publish();
    return member;
  }

  #remove(id: string): void {
    this.#members.delete(id);
    this.#publish();
  }

  #publish(): void {
    const expected = Object.entries(this.#options.replicationPorts ?? {})
      .filter(([id]) => !this.#members.has(id))
      .map(([id, port]) => ({ id, host: HOST, port, clientPort: 0 }));
    const peers = [...this.members.map(({ address }) => address), ...expected];
    for (const child of this.#children.keys()) send(child, { type: "peers", peers });
  }

  async #answer(child: ChildProcess, message: FromMember & { type: "lease" }): Promise<void> {
    const { signal } = new AbortController();
    const { call } = message;
    const answer =
      message.verb === "read" ? await this.#lease.read(signal) : await this.#lease[message.verb](message.lease, signal);
    send(child, { type: "lease", call, answer });
  }
}

/** Ignores members that are gone. */
function send(child: ChildProcess, message: ToMember): void {
  if (child.connected) child.send(message, () => undefined);
}
