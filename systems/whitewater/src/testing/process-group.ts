/** For tests: runs members as processes on loopback, discovered by a file, to kill, pause, wipe and measure them. */
import { type ChildProcess, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { requestJson } from "../cli/client.ts";
import type { ClusterAnswer } from "../cli/text.ts";
import { WhitewaterError } from "../errors.ts";

const HOST = "127.0.0.1";
/** The `whitewater` command. It runs the compiled program, even if this file is run from source. */
const PROGRAM = fileURLToPath(new URL("../../bin/whitewater.js", import.meta.url));

export interface ProcessGroupOptions {
  /** Folder for the members' data folders. */
  readonly dir: string;
  /** Default 3. */
  readonly size?: number;
  /** The script of the `whitewater` command. Default: this package's. */
  readonly program?: string;
  /** Flags of Node.js. */
  readonly execArgv?: readonly string[];
  /** Flags of `whitewater server` for every member. */
  readonly flags?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Returns the port at which others reach a member, given the member's own port; default: the same port. */
  readonly reachedAt?: (port: number) => Promise<number>;
  /** Called with each line that a member writes. */
  readonly onLine?: (name: string, line: string) => void;
}

export interface MemberProcess {
  readonly name: string;
  readonly pid: number;
  /** `host:port` for HTTP and for etcd's clients. */
  readonly address: string;
  readonly etcdAddress: string;
  readonly child: ChildProcess;
  /** Sends the signal. Resolves once the process is gone, with its exit code, or with null after a signal. */
  kill(signal: NodeJS.Signals): Promise<number | null>;
  output(): string;
}

interface MemberPorts {
  readonly port: number;
  readonly etcdPort: number;
  readonly reachedAt: number;
}

export class ProcessGroup implements AsyncDisposable {
  readonly #options: ProcessGroupOptions;
  readonly #ports = new Map<string, MemberPorts>();
  readonly #members = new Map<string, MemberProcess>();

  constructor(options: ProcessGroupOptions) {
    this.#options = options;
  }

  get members(): readonly MemberProcess[] {
    return [...this.#members.values()];
  }

  get endpoints(): readonly string[] {
    return this.members.map(({ address }) => address);
  }

  dirOf(name: string): string {
    return join(this.#options.dir, name);
  }

  /** Starts `w-0` to `w-(count - 1)`. Resolves once each of them serves, and knows a leader and all the others. */
  async startAll(count = this.#options.size ?? 3): Promise<void> {
    const names = Array.from({ length: count }, (_, n) => `w-${n}`);
    for (const name of names) await this.#portsOf(name);
    const isFormed = ({ leader, members }: ClusterAnswer): boolean => leader !== null && members.length >= count;
    for (const { address } of await Promise.all(names.map((name) => this.start(name))))
      await this.#poll(() => statusAt([address]), isFormed);
  }

  /** Starts a member unless it is already running. Resolves once the process runs; it may not take part yet. */
  async start(name: string): Promise<MemberProcess> {
    const running = this.#members.get(name);
    if (running) return running;
    const { dir, size = 3, flags = [], env = {}, onLine } = this.#options;
    const { port, etcdPort, reachedAt } = await this.#portsOf(name);
    const address = `${HOST}:${reachedAt}`;
    const ports = ["--port", String(port), "--etcd-port", String(etcdPort), "--advertise", address];
    const argv = [this.#options.program ?? PROGRAM, "server", "--data-dir", this.dirOf(name), ...ports, ...flags];
    await mkdir(this.dirOf(name), { recursive: true });
    const child = spawn(process.execPath, [...(this.#options.execArgv ?? []), ...argv], {
      env: {
        PATH: process.env.PATH,
        HOME: process.env.HOME,
        POD_NAME: name,
        POD_IP: HOST,
        PEERS_FILE: join(dir, "peers.json"),
        INITIAL_CLUSTER_SIZE: String(size),
        ...env,
      },
      stdio: ["ignore", "pipe", "pipe"],
    });
    let output = "";
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (chunk: Buffer) => {
        output = (output + chunk).slice(-200_000);
        for (const line of String(chunk).split("\n")) if (line !== "") onLine?.(name, line);
      });
    const exited = new Promise<number | null>((resolve) => child.once("exit", resolve));
    const member: MemberProcess = {
      name,
      pid: child.pid ?? 0,
      address: `${HOST}:${port}`,
      etcdAddress: `${HOST}:${etcdPort}`,
      child,
      output: () => output,
      kill: (signal) => {
        child.kill(signal);
        return exited;
      },
    };
    this.#members.set(name, member);
    void exited.then(() => {
      if (this.#members.get(name)?.child === child) this.#members.delete(name);
    });
    return member;
  }

  /** Deletes a member's data, as if its disk were lost. */
  async wipe(name: string): Promise<void> {
    await rm(this.dirOf(name), { recursive: true, force: true });
  }

  /** Returns the cluster's state, as reported by any running member. */
  status(): Promise<ClusterAnswer> {
    return statusAt(this.endpoints);
  }

  /** Resolves with the first answer that satisfies `isExpected`. Rejects with what the members wrote. */
  until(isExpected: (answer: ClusterAnswer) => boolean, timeoutMs?: number): Promise<ClusterAnswer> {
    return this.#poll(() => this.status(), isExpected, timeoutMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill("SIGKILL")));
  }

  async #poll(
    getStatus: () => Promise<ClusterAnswer>,
    isExpected: (answer: ClusterAnswer) => boolean,
    timeoutMs = 60_000,
  ): Promise<ClusterAnswer> {
    const deadline = performance.now() + timeoutMs;
    for (;;) {
      const answer = await getStatus().catch(() => undefined);
      if (answer && isExpected(answer)) return answer;
      if (performance.now() > deadline) throw new WhitewaterError("timeout", this.#timeoutMessage(answer));
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  #timeoutMessage(answer: ClusterAnswer | undefined): string {
    const logs = this.members.map(({ name, output }) => `${name}:\n${output().slice(-2000)}`);
    return `The group did not get there. Last answer: ${JSON.stringify(answer)}\n${logs.join("\n")}`;
  }

  async #portsOf(name: string): Promise<MemberPorts> {
    const known = this.#ports.get(name);
    if (known) return known;
    const port = await freePort();
    const reachedAt = (await this.#options.reachedAt?.(port)) ?? port;
    const ports = { port, etcdPort: await freePort(), reachedAt };
    this.#ports.set(name, ports);
    const peers = [...this.#ports.values()].map((known) => `${HOST}:${known.reachedAt}`);
    await mkdir(this.#options.dir, { recursive: true });
    await writeFile(join(this.#options.dir, "peers.json"), JSON.stringify({ peers }));
    return ports;
  }
}

const statusAt = (endpoints: readonly string[]): Promise<ClusterAnswer> =>
  requestJson<ClusterAnswer>({ endpoints, timeoutMs: 2000 }, { path: "/v1/cluster" });

const FIRST_PORT = 20_000;
const PORT_COUNT = 12_000;
/** Ports are taken in turn: one that a member was given looks free until that member listens. */
let nextPort = randomInt(PORT_COUNT);

/**
 * Finds a port that nobody listens on. It is below the range that the kernel uses for outgoing connections (from 32768
 * on Linux, from 49152 elsewhere). Otherwise some other program's connection might take the port before the member
 * listens, or while it is briefly down.
 */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = FIRST_PORT + (nextPort++ % PORT_COUNT);
    if (await isFree(port)) return port;
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, HOST, () => server.close(() => resolve(true)));
  });
}
