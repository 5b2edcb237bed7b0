/**
 * Follows the logs of all containers while a drill runs. Afterwards would be too late: Kubernetes keeps only the last
 * two runs of a container, and nothing of a deleted pod.
 */
import { setMaxListeners } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { readLines } from "@coracle/base/lines";
import { type KubeClient, nameOf, resources } from "@coracle/kube";
import type { ContainerStatus, Pod } from "kubernetes-types/core/v1.js";
import { reasonOf } from "../wait.ts";
import { watchCollection } from "../watch.ts";

/** Of what a container has written before the drill. */
const EARLIER_LINES = 2000;
const MAX_LINE_LENGTH = 4000;
const MAX_HEAD_LENGTH = 64 << 10;
const MAX_TAIL_LENGTH = 448 << 10;
/** At this limit, the oldest of the runs that have ended is dropped. */
const MAX_RUNS = 200;
const FINAL_READ_MS = 5000;

/** The beginning and the end of a log. */
export class BoundedLog {
  readonly #head: string[] = [];
  readonly #tail: string[] = [];
  #headLength = 0;
  #tailLength = 0;
  #leftOut = 0;

  add(line: string): void {
    if (this.#headLength < MAX_HEAD_LENGTH) {
      this.#head.push(line);
      this.#headLength += line.length + 1;
      return;
    }
    this.#tail.push(line);
    for (this.#tailLength += line.length + 1; this.#tailLength > MAX_TAIL_LENGTH; this.#leftOut++)
      this.#tailLength -= (this.#tail.shift()?.length ?? 0) + 1;
  }

  lines(): string[] {
    return [...this.#head, ...(this.#leftOut > 0 ? [`(${this.#leftOut} lines are left out)`] : []), ...this.#tail];
  }
}

/** One run of a container, from its start to its exit. */
export interface ContainerRun {
  readonly pod: string;
  readonly container: string;
  readonly image: string;
  readonly imageId: string;
  /** Such as `exit code 137 (Error)`. Undefined if it still ran at the end. */
  readonly ending: string | undefined;
  /** Each begins with its time of day. */
  readonly lines: readonly string[];
}

interface Run extends Omit<ContainerRun, "lines" | "ending"> {
  readonly uid: string;
  readonly namespace: string;
  ending: string | undefined;
  log: BoundedLog;
  /** Why the log may lack lines. */
  problem?: string | undefined;
  reading?: Promise<void>;
}

export class ContainerLogs {
  readonly #kube: KubeClient;
  readonly #isWanted: (pod: Pod) => boolean;
  readonly #runs = new Map<string, Run>();
  readonly #end = new AbortController();
  /** What is missing altogether, as sentences. */
  readonly problems = new Set<string>();

  constructor(kube: KubeClient, isWanted: (pod: Pod) => boolean) {
    this.#kube = kube;
    this.#isWanted = isWanted;
    setMaxListeners(0, this.#end.signal);
  }

  /** Never rejects: a drill also runs for a user who may not read logs. */
  async follow(namespace: string): Promise<void> {
    const { signal } = this.#end;
    const watching = watchCollection(this.#kube, resources.pods, { namespace, signal }, (event) => {
      const pods = event.type === "replaced" ? event.objects : [event.object];
      for (const pod of pods.filter(this.#isWanted)) this.#notePod(pod, event.type === "deleted");
    }).catch((error) => this.problems.add(`The pods of ${namespace} could not be watched: ${reasonOf(error)}`));
    await Promise.race([watching, this.#timeout()]);
  }

  /** The runs, in the order in which they were seen. Stops following. */
  async collect(): Promise<ContainerRun[]> {
    const runs = [...this.#runs.values()];
    // A stream may be behind, or may have broken.
    const last = runs.map((run) => (run.ending === undefined ? this.#read(run, {}) : run.reading));
    await Promise.race([Promise.all(last), this.#timeout()]);
    this.stop();
    return runs.map(({ pod, container, image, imageId, ending, log, problem }) => {
      const lines = [...log.lines(), ...(problem ? [`(lines may be missing: ${problem})`] : [])];
      return { pod, container, image, imageId, ending, lines };
    });
  }

  stop(): void {
    this.#end.abort();
  }

  #timeout(): Promise<void> {
    return delay(FINAL_READ_MS, undefined, { signal: this.#end.signal }).catch(() => {});
  }

  #notePod(pod: Pod, isDeleted: boolean): void {
    const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
    for (const status of [...initContainerStatuses, ...containerStatuses]) {
      const { state, lastState, restartCount } = status;
      const hasStarted = (state?.running ?? state?.terminated) !== undefined;
      // While a container waits for its restart, the count is still that of the run that has ended.
      if (lastState?.terminated) this.#noteRun(pod, status, restartCount - Number(hasStarted), true);
      if (hasStarted) this.#noteRun(pod, status, restartCount, false);
    }
    for (const run of isDeleted ? this.#runs.values() : [])
      if (run.uid === pod.metadata?.uid) run.ending = [run.ending ?? [], "the pod was deleted"].flat().join("; ");
  }

  #noteRun(pod: Pod, status: ContainerStatus, count: number, previous: boolean): void {
    const { uid = "", namespace = "" } = pod.metadata ?? {};
    const id = `${uid}/${status.name}/${count}`;
    let run = this.#runs.get(id);
    if (!run) {
      const { image, imageID: imageId } = status;
      run = {
        uid,
        namespace,
        pod: nameOf(pod),
        container: status.name,
        image,
        imageId,
        ending: undefined,
        log: new BoundedLog(),
      };
      run.reading = this.#read(run, previous ? { previous } : { follow: true });
      this.#runs.set(id, run);
      this.#dropOldest();
    }
    const exit = (previous ? status.lastState : status.state)?.terminated;
    if (exit) run.ending ??= `exit code ${exit.exitCode} (${exit.reason}) at ${exit.finishedAt}`;
  }

  #dropOldest(): void {
    const [oldest] = (this.#runs.size > MAX_RUNS && [...this.#runs].find(([, { ending }]) => ending)) || [];
    if (oldest === undefined) return;
    this.#runs.delete(oldest);
    this.problems.add(`Only the logs of the last ${MAX_RUNS} runs of containers are kept.`);
  }

  /** A second read adds the lines that follow the last one of the first. */
  async #read(run: Run, how: { readonly follow?: true; readonly previous?: true }): Promise<void> {
    const isFirst = run.reading === undefined;
    const log = isFirst ? run.log : new BoundedLog();
    const { container, namespace } = run;
    const options = { container, namespace, timestamps: true, tailLines: EARLIER_LINES, signal: this.#end.signal };
    try {
      const chunks = await this.#kube.logs(run.pod, { ...options, ...how });
      for await (const line of readLines(chunks, { maxLength: MAX_LINE_LENGTH, includeUnfinished: true }))
        log.add(line);
      if (isFirst) return;
      const [known, latest] = [run.log.lines(), log.lines()];
      const at = known.length === 0 ? -1 : latest.lastIndexOf(known.at(-1) as string);
      run.log = new BoundedLog();
      const isContinued = known.length === 0 || at >= 0;
      for (const line of [...known, ...(isContinued ? latest.slice(at + 1) : [])]) run.log.add(line);
      if (isContinued) run.problem = undefined;
    } catch (error) {
      if (!this.#end.signal.aborted) run.problem ??= reasonOf(error);
    }
  }
}
