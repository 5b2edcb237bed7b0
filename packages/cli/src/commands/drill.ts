import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  type DrillPlugin,
  type DrillProgress,
  type DrillReport,
  type FaultName,
  faultNames,
  isScenarioPlugin,
  pageOf,
  runDrill,
  runScenarios,
  type ScenarioOptions,
  type ScenarioPlugin,
  type ScenarioReport,
  type Site,
  scenarioSummary,
  summaryOf,
} from "@coracle/drill";
import { isKubeError, type KubeClient, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { connect, type OfficialConfig, officialConfig } from "../connect.ts";
import { ofKind } from "../deployment.ts";
import { drillLine } from "../drill-line.ts";
import { drillPluginOf } from "../drill-plugin.ts";
import { DrillRecord, recordFile } from "../drill-record.ts";
import { CliError } from "../errors.ts";
import { drillName } from "../fault-names.ts";
import { findDeployment } from "../find-deployment.ts";
import { sameCluster } from "../hints.ts";
import type { Home } from "../home.ts";
import { folderOf } from "../made-objects.ts";
import { numberOption } from "../options.ts";
import { execInPod, type Forwards, forwardPorts } from "../pod-streams.ts";
import { runSteps } from "../progress.ts";
import { findSystem, type System } from "../systems.ts";
import { podsOf } from "../wait.ts";
import type { CommandContext, OptionValues } from "./types.ts";

/** How many replicas a drill may add. Their ports are forwarded too. */
const SPARE_REPLICAS = 2;
/** The exit code that shells use for a command ended by SIGINT. */
const INTERRUPTED = 130;

/**
 * Injects faults under load, or runs the system's own scenarios. Writes a report, and sets the exit code to 1 if a
 * promise was broken.
 */
export async function drill(
  { home, output }: CommandContext,
  [name = ""]: readonly string[],
  options: OptionValues,
): Promise<void> {
  const context = options.context as string | undefined;
  const system = await findSystem(name);
  const plugin = await drillPluginOf(system);
  // Wrong options are refused before anything else happens, so that the record of the last drill stays.
  const run = isScenarioPlugin(plugin) ? scenarioDrill(plugin, options) : loadDrill(plugin, options);
  const kube = await connect(home, context);
  const breakOff = new AbortController();
  const interrupt = (): void => breakOff.abort();
  process.once("SIGINT", interrupt);
  const usual = isScenarioPlugin(plugin) ? plugin.usual.join(",") : "kill";
  const record = new DrillRecord(recordFile({ home, context }, system.name), String(options.fault ?? usual));
  try {
    const cluster = context === undefined ? "embedded cluster" : `context ${context}`;
    const place: DrillPlace = { kube, system, home, context, cluster, signal: breakOff.signal, record };
    const done = await run(place);
    record.end(done.report.broken, done.report.broken.join(" ") || "Every promise held.");
    const files = await writeReport(done, (options.out as string | undefined) ?? join(home.dir, "drills"));
    output.result(done.report, () => `${done.summary}\n\nReport  ${files.join("\n        ")}`);
    if (done.report.broken.length > 0) process.exitCode = 1;
  } catch (error) {
    record.end(undefined, (error as Error).message);
    throw error;
  } finally {
    process.off("SIGINT", interrupt);
    kube.close();
  }
}

interface DrillPlace extends Place {
  readonly kube: KubeClient;
  readonly system: System;
  /** The cluster's name in the report. */
  readonly cluster: string;
  readonly signal: AbortSignal;
  readonly record: DrillRecord;
}

interface Done {
  readonly report: DrillReport | ScenarioReport;
  readonly summary: string;
  readonly page?: string;
}

type Run = (place: DrillPlace) => Promise<Done>;

function loadDrill(plugin: DrillPlugin, options: OptionValues): Run {
  const settings = drillSettings(options);
  return (place) => runLoad(place, plugin, settings);
}

async function runLoad(
  place: DrillPlace,
  plugin: DrillPlugin,
  settings: ReturnType<typeof drillSettings>,
): Promise<Done> {
  const { kube, system, cluster, signal, record } = place;
  const { site, stop } = await siteOf(kube, system, plugin, place);
  try {
    const title = `Drill ${system.name}: ${settings.faults.join(", ")} (seed ${settings.seed})`;
    const lineOf = drillLine();
    const report = await unlessBrokenOff(place, title, (say, show) => {
      const progress = (now: DrillProgress): void => {
        record.progress(now);
        show(lineOf(now));
      };
      return runDrill({ system: system.name, cluster, plugin, site, ...settings, signal, report: say, progress });
    });
    return { report, summary: summaryOf(report), page: pageOf(report) };
  } finally {
    stop();
  }
}

function scenarioDrill(plugin: ScenarioPlugin<unknown>, options: OptionValues): Run {
  const { repeat, ...times } = timesOf(options);
  const named = options.fault === undefined ? plugin.usual : listOf(options.fault);
  const unknown = named.find((each) => !Object.hasOwn(plugin.scenarios, each));
  if (unknown !== undefined)
    throw new CliError(`There is no fault ${unknown}. Faults: ${Object.keys(plugin.scenarios).join(", ")}.`, {
      exitCode: 2,
    });
  const scenarios = Array.from({ length: repeat }, () => named).flat();
  return (place) => runNamed(place, plugin, scenarios, times);
}

async function runNamed(
  place: DrillPlace,
  plugin: ScenarioPlugin<unknown>,
  scenarios: readonly string[],
  times: Omit<ReturnType<typeof timesOf>, "repeat">,
): Promise<Done> {
  const { kube, system, home, context, cluster, signal } = place;
  const { namespace = "" } = (await runningSet(kube, system, context)).metadata ?? {};
  const config = await officialConfig(home, context);
  const forwards = context === undefined ? undefined : await forwardAll(config, place, namespace, plugin.ports ?? []);
  const site: ScenarioOptions["site"] = {
    kube,
    namespace,
    ownFolder: folderOf(system, place),
    exec: (pod, container, command) => execInPod(config, { namespace, pod, container, command }),
    reach: (pod, port) => forwards?.reach(pod.name, port) ?? { host: pod.address, port },
  };
  const title = `Drill ${system.name}: ${scenarios.join(", ")} (seed ${times.seed})`;
  try {
    const report = await unlessBrokenOff(place, title, (say) =>
      runScenarios({ system: system.name, cluster, plugin, site, scenarios, ...times, signal, report: say }),
    );
    return { report, summary: scenarioSummary(report) };
  } finally {
    forwards?.stop();
  }
}

/**
 * Forwards every port of all current pods of the system. Pods of StatefulSets keep their names, so pods that replace
 * them can be reached too.
 */
async function forwardAll(
  config: OfficialConfig,
  { kube, system }: DrillPlace,
  namespace: string,
  ports: readonly number[],
): Promise<Forwards> {
  const pods = (await podsOf(await findDeployment(kube, system))).map(({ metadata }) => metadata?.name ?? "");
  const all = await Promise.all(ports.map((port) => forwardPorts(config, namespace, pods, port)));
  return {
    reach: (pod, port) => all[ports.indexOf(port)]?.reach(pod, port) ?? { host: "127.0.0.1", port: 0 },
    stop: () => {
      for (const each of all) each.stop();
    },
  };
}

/**
 * Runs `run` as a single step. If the user interrupts it, the error says so. `show` adds details to the last line, on
 * terminals only.
 */
async function unlessBrokenOff<T>(
  { signal, record }: DrillPlace,
  title: string,
  run: (say: (line: string) => void, show: (details: string) => void) => Promise<T>,
): Promise<T> {
  let result: { readonly value: T } | undefined;
  try {
    await runSteps([
      {
        title,
        run: async (say) => {
          let last = title;
          const sayAll = (line: string): void => {
            last = line;
            say(line);
            record.say(line);
          };
          const show = (details: string): void => {
            if (process.stderr.isTTY) say(`${last} (${details})`);
          };
          result = { value: await run(sayAll, show) };
        },
      },
    ]);
  } catch (error) {
    if (!signal.aborted) throw error;
    throw new CliError("Broken off; the fault under way was undone.", { exitCode: INTERRUPTED });
  }
  return (result as { readonly value: T }).value;
}

function timesOf(options: OptionValues) {
  const number = (flag: "repeat" | "timeout" | "hold" | "seed", otherwise: number, max: number): number =>
    numberOption(`--${flag}`, options[flag], { min: flag === "seed" ? 0 : 1, max, otherwise });
  return {
    repeat: number("repeat", 1, 10_000),
    seed: number("seed", Date.now() % 1_000_000, 2 ** 31),
    timeoutMs: number("timeout", 330, 86_400) * 1000,
    holdMs: number("hold", 10, 3600) * 1000,
  };
}

function drillSettings(options: OptionValues) {
  const { repeat, ...times } = timesOf(options);
  const names = listOf(options.fault ?? "kill").map(faultNamed);
  return {
    ...times,
    faults: Array.from({ length: repeat }, () => names).flat(),
    clients: numberOption("--clients", options.clients, { min: 1, max: 1000, otherwise: 16 }),
    mix: mixOf(listOf(options.ops ?? "")),
  };
}

const listOf = (text: string | boolean): string[] => String(text).split(",").filter(Boolean);

function faultNamed(name: string): FaultName {
  const found = drillName(name);
  if (found) return found;
  throw new CliError(`There is no fault ${name}. Faults: ${faultNames.join(", ")}.`, { exitCode: 2 });
}

function mixOf(shares: readonly string[]): Record<string, number> {
  const entries = shares.map((share) => {
    const match = /^([\w-]+)=(\d+)$/.exec(share);
    if (!match) throw new CliError(`--ops takes shares such as read=4,write=3, not ${share}.`, { exitCode: 2 });
    return [match[1] as string, Number(match[2])] as const;
  });
  return Object.fromEntries(entries);
}

interface Place {
  readonly home: Home;
  readonly context: string | undefined;
}

/** In the embedded cluster, pods are reached at their own addresses. In other clusters, their ports are forwarded. */
async function siteOf(
  kube: KubeClient,
  system: System,
  plugin: DrillPlugin,
  { home, context }: Place,
): Promise<{ site: Site; stop(): void }> {
  const set = await runningSet(kube, system, context);
  const { name = "", namespace = "" } = set.metadata ?? {};
  const config = await officialConfig(home, context);
  const names = Array.from({ length: (set.spec?.replicas ?? 1) + SPARE_REPLICAS }, (_, n) => `${name}-${n}`);
  const forwards = context === undefined ? undefined : await forwardPorts(config, namespace, names, plugin.port);
  const site: Site = {
    kube,
    namespace,
    statefulSet: name,
    labels: set.spec?.selector.matchLabels ?? {},
    exec: (pod, container, command) => execInPod(config, { namespace, pod, container, command }),
    reach: (pod, port) => forwards?.reach(pod.name, port) ?? { host: pod.address, port },
  };
  return { site, stop: () => forwards?.stop() };
}

async function runningSet(kube: KubeClient, system: System, context: string | undefined): Promise<StatefulSet> {
  const [item] = ofKind(await findDeployment(kube, system), "StatefulSet");
  if (!item) throw new CliError(`${system.name} has no StatefulSet to drill.`);
  try {
    return await kube.get(resources.statefulSets, item.object.metadata.name, { namespace: item.namespace });
  } catch (error) {
    if (!isKubeError(error, "not-found")) throw error;
    throw new CliError(`${system.name} is not up. Bring it up: coracle up ${system.name}${sameCluster(context)}`);
  }
}

async function writeReport({ report, page }: Done, folder: string): Promise<string[]> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const base = join(folder, `${report.system}-${report.startedAt.replaceAll(/[-:]|\.\d+/g, "")}`);
  const files = [`${base}.json`];
  await writeFile(`${base}.json`, `${JSON.stringify(report, undefined, 2)}\n`);
  if (page !== undefined) {
    await writeFile(`${base}.html`, page);
    files.push(`${base}.html`);
  }
  return files;
}
