/** One installation in the table of disasters, and what its operator and its clients do. */
import { join } from "node:path";
import type { AgentStatus, BackupListing } from "@coracle/backup/archive";
import { isPodReady, type KubeClient, nameOf, resources } from "@coracle/kube";
import { eventually, poll, root } from "@coracle/testing";
import type { Pod } from "kubernetes-types/core/v1.js";
import { expect } from "vitest";
import type { Installation, Outcome } from "../installation.ts";
import type { Subject } from "./subject.ts";

/** Only an upper limit, since the machine may be busy. */
export const TIMEOUT_MS = Number(process.env.DISASTER_TIMEOUT_MS ?? 240_000);
/** So short that backups expire while the table runs. */
export const RETENTION_MS = 10_000;

/** What the installations share: one cluster, and one destination. */
export interface World {
  readonly subject: Subject;
  readonly coracle: Installation;
  readonly kube: KubeClient;
  /** Every word that any of them has stored. */
  readonly marks: string[];
}

export const trace = (text: string): unknown =>
  process.env.DISASTER_TRACE && process.stderr.write(`${new Date().toISOString().slice(11, 19)} ${text}\n`);

export class Site {
  readonly world: World;
  readonly namespace: string;
  /** What it must serve. */
  marks: readonly string[] = [];
  /** Where and when its last write was archived. */
  archived = { store: "", timeMs: 0 };

  constructor(world: World, namespace: string) {
    this.world = world;
    this.namespace = namespace;
  }

  /** Runs a line in the folder that has `backup.key`. */
  async sh(line: string): Promise<Outcome> {
    const { coracle } = this.world;
    trace(`$ ${line}`);
    // The checkout's launcher would first check whether the sources have changed.
    const outcome = await coracle.sh(line.replaceAll(join(root, "coracle"), "coracle"), {
      cwd: coracle.home,
      timeoutMs: 2 * TIMEOUT_MS,
    });
    trace(outcome.output.slice(-3000));
    return outcome;
  }

  async ok(line: string): Promise<string> {
    const { code, stdout, output } = await this.sh(line);
    expect(code, `${line}\n${output}`).toBe(0);
    return stdout.trim();
  }

  kubectl = (words: string): Promise<string> => this.ok(`kubectl -n ${this.namespace} ${words}`);

  command = (verb: string): string => `coracle ${verb} ${this.world.subject.name} --namespace ${this.namespace}`;

  status = async (): Promise<string> => (await this.sh(this.command("status"))).output;

  async up(): Promise<void> {
    await this.world.subject.beforeUp?.(this);
    const backups = `--backup-to ./archive --backup-key backup.key --backup-retention ${RETENTION_MS / 1000}s`;
    await this.ok(`${this.command("up")} ${backups}`);
    await this.world.subject.afterUp?.(this);
  }

  /** Its backups stay. */
  async remove(): Promise<void> {
    const { kube } = this.world;
    await kube.delete(resources.namespaces, this.namespace);
  }

  async pods(): Promise<readonly Pod[]> {
    return (await this.world.kube.list(resources.pods, { namespace: this.namespace })).items;
  }

  async members(): Promise<readonly Pod[]> {
    const isMembers = ({ kind, name }) => kind === "StatefulSet" && this.world.subject.sets.test(name);
    return (await this.pods()).filter(({ metadata }) => metadata?.ownerReferences?.some(isMembers));
  }

  /** Which of `marks` each member has, of those that answer. */
  async answers(marks: readonly string[] = this.world.marks): Promise<(readonly string[])[]> {
    const { subject } = this.world;
    const reads = (await this.members()).map((pod) =>
      subject.read(this, pod, marks).then(
        (found) => [marks.filter((mark) => found.includes(mark))],
        () => [],
      ),
    );
    return (await Promise.all(reads)).flat();
  }

  /** Resolves once all members are ready, and all that answer have the right marks. */
  async untilServing(): Promise<void> {
    const areReady = (pods: readonly Pod[]) => pods.length > 0 && pods.every(isPodReady);
    await poll(async () => areReady(await this.members()), Boolean, TIMEOUT_MS);
    const isRight = (answers) => answers.length > 0 && answers.every((found) => String(found) === String(this.marks));
    await poll(() => this.answers(), isRight, TIMEOUT_MS);
  }

  /** Stores a new word, and resolves once the archive has it. */
  async write(word: string): Promise<void> {
    const { subject, marks } = this.world;
    const mark = `${word}-${marks.length}`;
    marks.push(mark);
    this.marks = [...this.marks, mark];
    await subject.write(this, mark);
    const writtenMs = Date.now();
    const { hasLog } = await eventually(() => this.agent(), undefined, TIMEOUT_MS);
    if (!hasLog) return this.backUp();
    // The archive of an idle store advances only every 30 s.
    await subject.write(this, mark);
    const isArchived = ({ state, restorableAtMs }: AgentStatus) => state === "ok" && restorableAtMs >= writtenMs;
    const { store, restorableAtMs } = await eventually(() => this.agent(), isArchived, TIMEOUT_MS);
    this.archived = { store, timeMs: restorableAtMs };
  }

  async backUp(): Promise<void> {
    const { store, timeMs } = await this.#inAgent("now");
    this.archived = { store, timeMs };
  }

  backups = (): Promise<BackupListing> => this.#inAgent("list");

  async agent(): Promise<AgentStatus> {
    const path = `/api/v1/namespaces/${this.namespace}/pods/${await this.#agentPod()}:8080/proxy/backups`;
    return this.world.kube.raw({ method: "GET", path });
  }

  async #inAgent(verb: string) {
    const line = `exec ${await this.#agentPod()} -- ${this.world.subject.program} backups ${verb} --json`;
    return JSON.parse((await this.kubectl(line)).split("\n").at(-1));
  }

  async #agentPod(): Promise<string> {
    const isAgent = (pod: Pod) => nameOf(pod).includes("-backup-agent-") && isPodReady(pod);
    return nameOf(await poll(async () => (await this.pods()).find(isAgent), Boolean, TIMEOUT_MS));
  }
}
