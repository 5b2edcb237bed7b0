/** Three members as processes that are started again whenever they end, as the kubelet does. */
import { INTEGRITY_PATH, type IntegrityReport, VERIFY_PATH } from "@coracle/base/integrity";
import { type Verification, verifyMembers } from "@coracle/drill";
import { eventually, freePorts } from "@coracle/testing";
import { onTestFailed, onTestFinished } from "vitest";
import { callOnce, type Target } from "../../src/client/client.ts";
import type { Reply } from "../../src/reply.ts";
import { type MemberProcess, ProcessGroup } from "../../src/testing/process-group.ts";
import { tempDir } from "./fixtures.ts";

export const IDS = ["kvstore-0", "kvstore-1", "kvstore-2"];
const TIMEOUT_MS = 60_000;
/** Members end too soon for optimized code to pay for its compilation. */
const NODE_FLAGS = ["--no-opt"];

export const targetOf = ({ port }: MemberProcess): Target => ({ host: "127.0.0.1", port, timeoutMs: 5000 });

export class SupervisedGroup {
  readonly processes: ProcessGroup;
  readonly #running = new Map<string, Promise<void>>();
  readonly #wanted = new Set<string>();

  private constructor(processes: ProcessGroup) {
    this.processes = processes;
  }

  /** The group ends with the test, and prints its log if that fails. `flags` is read at each start of a member. */
  static async start(flags: readonly string[] = [], program?: string, leaseMs = 2000): Promise<SupervisedGroup> {
    const ports = await freePorts(IDS.length);
    const replicationPorts = Object.fromEntries(IDS.map((id, i) => [id, ports[i] as number]));
    const lines: string[] = [];
    const onLine = (id: string, line: string) => lines.push(`${id} ${line}`);
    const group = new SupervisedGroup(
      new ProcessGroup({
        dir: tempDir(),
        replicationPorts,
        flags,
        nodeFlags: NODE_FLAGS,
        program,
        onLine,
        leaseMs,
      }),
    );
    onTestFailed(() => console.log(lines.slice(-60).join("\n")));
    onTestFinished(() => group.killAll());
    group.run(...IDS);
    await group.settled();
    return group;
  }

  run(...ids: string[]): void {
    for (const id of ids) {
      this.#wanted.add(id);
      this.#running.set(id, this.#keepRunning(id));
    }
  }

  async #keepRunning(id: string): Promise<void> {
    while (this.#wanted.has(id)) {
      const member = await this.processes.start(id).catch(() => undefined);
      if (member) await new Promise((resolve) => member.child.once("exit", resolve));
    }
  }

  member(id: string): MemberProcess {
    return this.processes.members.find((member) => member.id === id) as MemberProcess;
  }

  async stop(id: string, signal: NodeJS.Signals): Promise<void> {
    this.#wanted.delete(id);
    await this.member(id).kill(signal);
    await this.#running.get(id);
  }

  async killAll(): Promise<void> {
    this.#wanted.clear();
    await this.processes.killAll();
    await Promise.all(this.#running.values());
  }

  /** Resolves with the primary's id once all members are in sync. */
  async settled(): Promise<string> {
    const status = await eventually(
      () => this.processes.status(),
      (found) => found?.inSync.length === IDS.length && found.replicas.every(({ state }) => state === "streaming"),
      TIMEOUT_MS,
    );
    return status?.id as string;
  }

  async callOnce(...words: string[]): Promise<Reply> {
    return callOnce(targetOf((await this.processes.holder()) as MemberProcess), ...words);
  }

  /** The first answer of a primary that is no error. */
  call(...words: string[]): Promise<Reply> {
    return eventually(() => this.callOnce(...words), undefined, TIMEOUT_MS);
  }

  async promote(id: string): Promise<void> {
    const isPrimary = async () => (await this.settled()) === id || void (await this.callOnce("FAILOVER", "TO", id));
    await eventually(isPrimary, Boolean, TIMEOUT_MS);
  }

  report(id: string): Promise<IntegrityReport> {
    return this.#fetch(id, "GET", INTEGRITY_PATH);
  }

  verify(): Promise<Verification> {
    const targets = IDS.map((name) => ({
      name,
      report: () => this.report(name),
      requestCheck: () => this.#fetch<{ run: string; check: number }>(name, "POST", VERIFY_PATH),
    }));
    return verifyMembers(targets, { pollMs: 50, timeoutMs: 20_000 });
  }

  /** Resolves with each member's count of repairs, once all pass a check and hold the same data. */
  async intact(): Promise<Record<string, number | undefined>> {
    const verified = () => this.settled().then(() => this.verify());
    const { members } = await eventually(verified, ({ verdict }) => verdict === "intact", TIMEOUT_MS);
    return Object.fromEntries(members.map(({ name, repairs }) => [name, repairs]));
  }

  async #fetch<T>(id: string, method: string, path: string): Promise<T> {
    const url = `http://127.0.0.1:${this.processes.healthPortOf(id)}${path}`;
    return (await fetch(url, { method, signal: AbortSignal.timeout(5000) })).json() as Promise<T>;
  }
}
