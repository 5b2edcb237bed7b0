/** Gathers what a bug report needs while a drill runs, and writes the folder if the drill fails. */
import { mkdir, writeFile } from "node:fs/promises";
import { release } from "node:os";
import { basename, join } from "node:path";
import { escapeControls, quoted } from "@coracle/base/quote";
import { writeErr } from "@coracle/base/terminal";
import {
  ContainerLogs,
  type ContainerRun,
  type DrillEvent,
  type DrillHistory,
  type DrillReport,
  entryLine,
  historyText,
  pageOf,
  type ScenarioReport,
} from "@coracle/drill";
import type { Pod } from "kubernetes-types/core/v1.js";
import { stringify } from "yaml";
import { namespaceOf, type SystemDeployment } from "../deployment/deployment.ts";
import { isProtocol } from "../deployment/folder-settings.ts";
import { isEmbeddedCluster } from "../doctor/cluster-facts.ts";
import { isPodOf } from "../objects/objects.ts";
import { VERSION } from "../version.ts";
import { type FailureRecord, FORMAT, MANIFESTS, writeFirstPage, writeJson, writeLines } from "./folder.ts";
import { type RunningManifests, runningManifests } from "./manifests.ts";
import { mapStrings, Redaction } from "./secrets.ts";

/** The lines of progress. A drill with a duration reports only its last round. */
const MAX_EVENTS = 10_000;

type Report = DrillReport | ScenarioReport;

export interface DrillFacts extends Pick<FailureRecord, "target" | "options"> {
  /** The command's words, after `coracle`. */
  readonly words: readonly string[];
  /** What a folder's package.json would say of a user's service, where the drill has found that out itself. */
  readonly settings: { readonly workload: string; readonly port: number; readonly drill: string | undefined };
}

export class FailureCapture implements Disposable {
  #history: DrillHistory = { entries: [], rounds: [], leftOut: 0 };
  readonly #deployment: SystemDeployment;
  readonly #logs: ContainerLogs;
  /** Their times are times of day. */
  readonly #events: DrillEvent[] = [];
  #manifests: RunningManifests = { objects: [], secrets: [], notes: [] };

  constructor(deployment: SystemDeployment) {
    this.#deployment = deployment;
    this.#logs = new ContainerLogs(deployment.kube, this.isOwn);
  }

  /** Whether the pod belongs to the system. */
  readonly isOwn = (pod: Pod): boolean => this.#deployment.items.some(({ object }) => isPodOf(object, pod));

  /** Call this before the first fault, which may scale the service. Never rejects. */
  async start(): Promise<void> {
    this.#manifests = await runningManifests(this.#deployment);
    await Promise.all(this.#deployment.namespaces.map((namespace) => this.#logs.follow(namespace)));
  }

  keep(history: DrillHistory): void {
    this.#history = history;
  }

  log(text: string): void {
    if (this.#events.push({ atMs: Date.now(), text }) > MAX_EVENTS) this.#events.shift();
  }

  [Symbol.dispose](): void {
    this.#logs.stop();
  }

  /** Resolves with `dir`, or with undefined if it could not be written: that must not hide the verdict. */
  async write(dir: string, report: Report, facts: DrillFacts): Promise<string | undefined> {
    try {
      await this.#write(dir, report, facts);
      return dir;
    } catch (error) {
      writeErr(`The folder of this failure, ${dir}, is incomplete: ${(error as Error).message}\n`);
      return undefined;
    }
  }

  async #write(dir: string, given: Report, facts: DrillFacts): Promise<void> {
    const runs = await this.#logs.collect();
    const { objects, secrets } = this.#manifests;
    const redaction = new Redaction([...objects, ...secrets], facts.words);
    const report = mapStrings(given, redaction.text);
    const startedAtMs = Date.parse(given.startedAt);
    const entries = this.#history.entries.map((each) =>
      each.error ? { ...each, error: redaction.text(each.error) } : each,
    );
    const events = this.#events
      .map(({ atMs, text }) => ({ atMs: atMs - startedAtMs, text: redaction.text(text) }))
      .filter(({ atMs }) => atMs >= 0);
    for (const name of ["logs", MANIFESTS]) await mkdir(join(dir, name), { recursive: true, mode: 0o700 });
    await writeJson(join(dir, "report.json"), report);
    if ("faults" in report) {
      await writeFile(join(dir, "report.html"), pageOf(report));
      await writeLines(join(dir, "history.jsonl"), entries.map(entryLine));
    }
    await writeLines(join(dir, "history.txt"), historyText(entries, events));
    for (const [name, run] of logFiles(runs))
      await writeLines(join(dir, "logs", name), logLines(run, startedAtMs).map(redaction.text).map(escapeControls));
    const documents = objects.map((object) => stringify(redaction.manifest(object), { version: "1.1", lineWidth: 0 }));
    await writeFile(join(dir, MANIFESTS, "objects.yaml"), documents.join("---\n"));
    const settings = this.#settings(facts);
    if (settings)
      await writeJson(join(dir, MANIFESTS, "package.json"), {
        coracle: mapStrings(settings, (text, [name]) => (name === "leader" ? redaction.text(text) : text)),
      });
    const record = await this.#record(given, facts, runs, redaction);
    await writeFirstPage({ dir, record, report }, entries);
  }

  #settings({ settings: { drill, ...found } }: DrillFacts) {
    const { system } = this.#deployment;
    return system.folder !== undefined && { ...system.service, ...found, ...(drill && isProtocol(drill) && { drill }) };
  }

  async #record(report: Report, facts: DrillFacts, runs: readonly ContainerRun[], redaction: Redaction) {
    const { kube, system } = this.#deployment;
    const { words, target, options, settings } = facts;
    const { entries, rounds, leftOut } = this.#history;
    const server = await kube.raw<{ gitVersion?: string }>({ method: "GET", path: "/version" }).catch(() => undefined);
    const hasSeed = words.some((word) => /^--seed(=|$)/.test(word));
    const earlier = "faults" in report ? report.earlier : undefined;
    // In a drill with a duration, each round has the next seed.
    const seed = hasSeed ? [] : ["--seed", String(report.seed - (earlier?.rounds ?? 0))];
    const namespace = namespaceOf(this.#deployment);
    const isEmbedded = await isEmbeddedCluster(kube).catch(() => false);
    const imageText = ({ image, imageId }: ContainerRun): string =>
      `${image} (${isEmbedded ? "run as this machine's program, whatever the tag" : imageId})`;
    const isBuiltIn = system.folder === undefined;
    return {
      format: FORMAT,
      command: ["coracle", ...words, ...seed].map(redaction.text).map(quoted).join(" "),
      target,
      builtIn: isBuiltIn ? { name: system.name, namespace, release: system.installation } : undefined,
      module: isBuiltIn || !settings.drill || isProtocol(settings.drill) ? undefined : basename(settings.drill),
      options,
      versions: {
        Images: [...new Set(runs.map(imageText))].join(", ") || "unknown",
        Coracle: `${VERSION}, on Node.js ${process.version}, ${process.platform} ${release()} ${process.arch}`,
        Kubernetes: server?.gitVersion ?? "unknown",
      },
      notes: [
        ...this.#manifests.notes,
        ...this.#logs.problems,
        ...(leftOut > 0 ? [`The history lacks ${leftOut} operations that are part of no anomaly.`] : []),
        ...(earlier ? [`The history is that of the last round; ${earlier.rounds} had passed.`] : []),
      ].map(redaction.text),
      operations: entries.length,
      rounds,
    } satisfies FailureRecord;
  }
}

/** `POD.CONTAINER.N.log`, where N counts the runs under that name. */
function logFiles(runs: readonly ContainerRun[]): (readonly [string, ContainerRun])[] {
  const counts = new Map<string, number>();
  return runs.map((run) => {
    const name = `${run.pod}.${run.container}`.replaceAll(/[^\w.-]/g, "_");
    counts.set(name, (counts.get(name) ?? 0) + 1);
    return [`${name}.${counts.get(name)}.log`, run];
  });
}

/** Each line gets the time of the history. On another machine, that is only as right as its clock. */
function logLines({ pod, container, image, ending, lines }: ContainerRun, startedAtMs: number): string[] {
  const timed = lines.map((line) => {
    const [stamp = ""] = line.split(" ", 1);
    const atMs = /^\d{4}-.*T/.test(stamp) ? Date.parse(stamp) - startedAtMs : Number.NaN;
    return Number.isNaN(atMs) ? line : `${(atMs / 1000).toFixed(3)}${line.slice(stamp.length)}`;
  });
  return [
    `# ${container} of ${pod}, image ${image}. Times are seconds since ${new Date(startedAtMs).toISOString()}.`,
    ...timed,
    `# ${ending ?? "still running at the end"}`,
  ];
}
