/** `coracle drill`: injects faults into a running system under load, and checks that it keeps its guarantees. */
import { mkdir, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { parseHumanDurationMs } from "@coracle/base/duration";
import { writeErr } from "@coracle/base/terminal";
import {
  chooseWorkloads,
  type DataChecks,
  type DrillPlugin,
  type DrillProgress,
  type DrillReport,
  type FaultName,
  faultNames,
  isDrillError,
  isScenarioPlugin,
  mayWipe,
  pageOf,
  requireAcceptable,
  runDrill,
  runScenarios,
  type ScenarioPlugin,
  type ScenarioReport,
  scenarioSummary,
  scenarioVerdict,
  summaryOf,
  verdictOf,
} from "@coracle/drill";
import { backupContextOf } from "../backup-context.ts";
import { connect } from "../connect.ts";
import { recordFile } from "../dashboard/record-file.ts";
import { dataPodsOf } from "../data-pods.ts";
import { podsOf, refOf, type SystemDeployment } from "../deployment.ts";
import { type OpenDrillContext, openDrillContext } from "../drill-context.ts";
import { withJunit } from "../drill-junit.ts";
import { drillPluginOf, startupAdvice } from "../drill-plugin.ts";
import { createProgressFormatter } from "../drill-progress.ts";
import { DrillRecord } from "../drill-record.ts";
import { VolumeCopy } from "../drill-volumes.ts";
import { CliError, INTERRUPTED, NO_VERDICT, usageError } from "../errors.ts";
import { drillName } from "../fault-names.ts";
import { findDeployment } from "../find-deployment.ts";
import { folderOf } from "../generated-manifests.ts";
import type { ClusterRef } from "../hints.ts";
import { dataStatusOf } from "../integrity/status.ts";
import { verifyDeployment } from "../integrity/verify.ts";
import { rememberFolder } from "../known-folders.ts";
import { findLosses } from "../losses/find.ts";
import { namedPlugin } from "../named-system.ts";
import { numberOption } from "../options.ts";
import { isLive, runStep } from "../progress.ts";
import { needsCluster, withObjects } from "../sources/source.ts";
import { catchInterrupts, INTERRUPTED_MESSAGE } from "../supervision/interrupt.ts";
import { ModuleCalls } from "../supervision/module-calls.ts";
import { allowBlocking } from "../supervision/supervised.ts";
import { undoAbandoned, undoRecorder } from "../supervision/undo-log.ts";
import type { System } from "../systems.ts";
import { systemOf } from "./system-options.ts";
import type { CommandContext, OptionValues } from "./types.ts";

/** How long a user's own service may take to serve once its pods are ready. After that, its settings are probably wrong. */
const START_TIMEOUT_MS = 30_000;
/** How long the check of a history may block a process that has a user's module. */
const CHECK_TIMEOUT_MS = 600_000;
const DEFAULT_TITLE = "the default faults";
const WIPE_NOTICE =
  "This drill copies all volumes first, and may then delete one member's disk at a time, while the others have its data. To avoid that, press Ctrl-C, and give --fault without wipe, snapshot and power-loss-failover.";

/**
 * Injects faults under load, or runs the system's own scenarios. Writes a report, and sets the exit code to 1 if a
 * guarantee was violated, or to 3 if the drill was inconclusive.
 */
export const drill = (call: CommandContext, [name = ""]: readonly string[]): Promise<void> =>
  withJunit(call.options.junit as string | undefined, name, () => drillSystem(call, name));

async function drillSystem(call: CommandContext, name: string): Promise<DrillReport | ScenarioReport> {
  const { home, context, options, output } = call;
  await undoAbandoned(call);
  const system = await drilledSystem(call, name);
  using abort = catchInterrupts();
  const { timeoutMs, holdMs } = commonSettings(options);
  const calls = new ModuleCalls(timeoutMs + holdMs, abort.signal);
  const plugin = await drillPluginOf(system, calls);
  // This checks the options. It comes first, so that a typo does not overwrite the record of the last drill.
  const run = isScenarioPlugin(plugin) ? scenarioDrill(plugin, options) : drillUnderLoad(plugin, options, system);
  using kube = await connect(call);
  const usual = isScenarioPlugin(plugin) ? usualScenarios(plugin, options).join(",") : DEFAULT_TITLE;
  const finding = findDeployment(kube, system, { isDestructive: true });
  // The dashboard also shows why a drill could not begin.
  const found = await finding.catch(() => undefined);
  const file = recordFile(found?.system.installation ? refOf(call, found) : call, found?.system ?? system);
  const record = new DrillRecord(file, String(options.fault ?? usual));
  const copy = new VolumeCopy(call);
  let drillContext: OpenDrillContext | undefined;
  try {
    const ports = isScenarioPlugin(plugin) ? (plugin.ports ?? []) : [plugin.port, plugin.workloadPort ?? []].flat();
    const deployment = await finding;
    const dataChecks = system.integrity && dataChecksOf(deployment, call, abort.signal);
    const backupContext = await backupContextOf(call, deployment);
    drillContext = {
      ...(await openDrillContext(deployment, call, ports)),
      recordUndo: await undoRecorder(call),
      keepVolumes: (pods) => copy.take(drillContext as OpenDrillContext, pods),
      ...(system.folder !== undefined && {
        hasWrittenSince: (pod, sinceMs) => copy.hasChangedSince(drillContext as OpenDrillContext, pod, sinceMs),
      }),
      findLosses: (pod) => findLosses(deployment, backupContext, { kind: "delete", pods: [pod] }),
    };
    await rememberFolder(home, system);
    const { installation } = deployment.system;
    const place = context === undefined ? "embedded cluster" : `context ${context}`;
    const cluster = installation === undefined ? place : `${place}, installation ${installation}`;
    const ownFolder = folderOf(deployment.system, call, deployment.move);
    const done = await run({
      drillContext,
      dataChecks,
      system: deployment.system,
      ownFolder,
      cluster,
      signal: abort.signal,
      record,
      calls,
    });
    await calls.check(hasOnlyMissedAnswers(done.report));
    const { broken } = done.report;
    const hasNoVerdict = broken.length === 0 && done.report.noVerdict !== undefined;
    if (broken.length === 0 && !hasNoVerdict) await copy.discard();
    record.end(hasNoVerdict ? undefined : broken, broken.join(" ") || done.verdict);
    const files = await writeReport(
      done,
      installation,
      (options.out as string | undefined) ?? join(home.dir, "drills"),
    );
    output.result(done.report, () => `${done.summary}\n\nReport  ${files.join("\n        ")}`);
    if (broken.length > 0 || hasNoVerdict) process.exitCode = hasNoVerdict ? NO_VERDICT : 1;
    return done.report;
  } catch (error) {
    record.end(undefined, (error as Error).message);
    await calls.check(!abort.signal.aborted);
    if (isDrillError(error, "unreachable"))
      throw new CliError(`No verdict. ${error.message}`, { exitCode: NO_VERDICT });
    // This timeout came before the first fault. Later ones end up in the report instead.
    if (isDrillError(error, "not-settled") && !isScenarioPlugin(plugin)) {
      const advice = system.folder === undefined ? "" : `\n${startupAdvice(system)}`;
      throw new CliError(`No verdict. ${error.message}${advice}`, { exitCode: NO_VERDICT });
    }
    throw error;
  } finally {
    drillContext?.close();
    if (copy.dir) writeErr(`The volumes from before the drill are kept until you delete them: ${copy.dir}\n`);
  }
}

async function drilledSystem(call: CommandContext, name: string): Promise<System> {
  const system = await systemOf(call, name);
  if (!needsCluster(system)) return system;
  using kube = await connect(call);
  return await withObjects(kube, system);
}

/** A module that hangs can cause this, but no wrong answer. */
const hasOnlyMissedAnswers = (report: DrillResult["report"]): boolean =>
  "unread" in report &&
  report.isLinearizable !== false &&
  (report.gaveUp ?? report.noVerdict ?? report.unread[0]) !== undefined;

const dataChecksOf = (deployment: SystemDeployment, clusterRef: ClusterRef, signal: AbortSignal): DataChecks => ({
  reports: async () => dataStatusOf(deployment.kube, dataPodsOf(deployment.system.integrity, await podsOf(deployment))),
  verify: (onProgress) => verifyDeployment(deployment, clusterRef, { signal, onProgress }),
});

interface DrillRun {
  readonly ownFolder: string;
  readonly dataChecks: DataChecks | undefined;
  readonly drillContext: OpenDrillContext;
  readonly system: System;
  /** The cluster's name in the report. */
  readonly cluster: string;
  readonly signal: AbortSignal;
  readonly record: DrillRecord;
  readonly calls: ModuleCalls;
}

/** The system's name in reports, and in the names of their files. */
const shortName = ({ name, folder }: System): string => basename(folder ?? name);

/** Names the namespace, which may differ from the one in the system's manifests. */
const titleOf = ({ system, drillContext }: DrillRun, faults: readonly string[], seed: number): string =>
  `Drill ${system.installation ?? shortName(system)} in namespace ${drillContext.namespace}: ${faults.join(", ") || DEFAULT_TITLE} (seed ${seed})`;

interface DrillResult {
  readonly report: DrillReport | ScenarioReport;
  readonly summary: string;
  readonly verdict: string;
  readonly page?: string;
}

type DrillRunner = (drillRun: DrillRun) => Promise<DrillResult>;

function drillUnderLoad(plugin: DrillPlugin, options: OptionValues, { service }: System): DrillRunner {
  const settings = {
    ...drillSettings(options),
    workloads: workloadsOf(plugin, options),
    accept: acceptedOf([...(service?.accept ?? []), ...listOf(options.accept ?? "")]),
    allowExits: service?.allowExits,
  };
  const isWiping = options.fault === undefined || mayWipe(settings.faults);
  return async (drillRun) => {
    if (isWiping && plugin.allowWipe && options.context === undefined) writeErr(`${WIPE_NOTICE}\n`);
    const { drillContext: context, system, cluster, signal, record, dataChecks } = drillRun;
    const start = system.folder !== undefined && { startTimeoutMs: Math.min(START_TIMEOUT_MS, settings.timeoutMs) };
    const drillOptions = {
      system: shortName(system),
      cluster,
      plugin: namedPlugin(system, plugin),
      context,
      ...settings,
      ...start,
      onCheck: () => allowBlocking(CHECK_TIMEOUT_MS),
      signal,
    };
    const lineOf = createProgressFormatter();
    const report = await runInterruptibly(drillRun, titleOf(drillRun, settings.faults, settings.seed), (log, show) => {
      const progress = (now: DrillProgress): void => {
        record.progress(now);
        show(lineOf(now));
      };
      return runDrill({ ...drillOptions, dataChecks, report: log, progress });
    });
    return { report, summary: summaryOf(report), verdict: verdictOf(report), page: pageOf(report) };
  };
}

function scenarioDrill(plugin: ScenarioPlugin<unknown>, options: OptionValues): DrillRunner {
  if (options.duration !== undefined) throw usageError("--duration is for the drills of stores. Here, use --repeat.");
  if (options.accept !== undefined) throw usageError("--accept is for the drills of stores.");
  workloadsOf({}, options);
  const { repeat, ...common } = commonSettings(options);
  const named = options.fault === undefined ? usualScenarios(plugin, options) : listOf(options.fault);
  const unknown = named.find((each) => !Object.hasOwn(plugin.scenarios, each));
  if (unknown !== undefined)
    throw usageError(`There is no fault ${unknown}. Faults: ${Object.keys(plugin.scenarios).join(", ")}.`);
  const scenarios = Array.from({ length: repeat }, () => named).flat();
  return async (drillRun) => {
    const { system, cluster, signal, dataChecks } = drillRun;
    if (options.fault === undefined && named.includes("wipe")) writeErr(`${wipeNotice(named)}\n`);
    const context = { ...drillRun.drillContext, ownFolder: drillRun.ownFolder };
    const drillOptions = { system: shortName(system), cluster, plugin, context, scenarios, ...common, signal };
    const report = await runInterruptibly(drillRun, titleOf(drillRun, scenarios, common.seed), (log) =>
      runScenarios({ ...drillOptions, dataChecks, report: log }),
    );
    return { report, summary: scenarioSummary(report), verdict: scenarioVerdict(report) };
  };
}

/** On a real cluster, data is deleted only on request. */
const usualScenarios = ({ usual }: ScenarioPlugin<unknown>, { context }: OptionValues): readonly string[] =>
  usual.filter((name) => context === undefined || name !== "wipe");

function wipeNotice(usual: readonly string[]): string {
  const others = usual.filter((name) => name !== "wipe").join(",");
  const advice = others && ` To leave it out, press Ctrl-C and add --fault ${others}`;
  return `This drill includes wipe, which deletes one member's data.${advice}`;
}

/** Runs the drill under a progress display. `log` prints a line; on a terminal, `show` appends details to it. */
async function runInterruptibly<T>(
  { signal, record, calls }: DrillRun,
  title: string,
  run: (log: (line: string) => void, show: (details: string) => void) => Promise<T>,
): Promise<T> {
  try {
    return await runStep(
      title,
      (log) => {
        let last = title;
        const logAll = (line: string): void => {
          last = line;
          log(line);
          record.log(line);
          calls.noteProgress();
        };
        const show = (details: string): void => {
          if (isLive()) log(`${last} (${details})`);
        };
        return run(logAll, show);
      },
      { handlesInterrupt: true },
    );
  } catch (error) {
    if (!signal.aborted) throw error;
    throw new CliError(INTERRUPTED_MESSAGE, { exitCode: INTERRUPTED });
  }
}

function commonSettings(options: OptionValues) {
  if (options.full && options.fault !== undefined) throw usageError("Give either --full or --fault.");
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
  const isDefault = options.fault === undefined;
  // On the embedded cluster, the default plan avoids the kubelet's back-off, for which the usual timeout allows.
  const shorter = { hold: options.hold ?? "2", timeout: options.timeout ?? (options.context ? undefined : "75") };
  const { repeat, ...common } = commonSettings(isDefault ? { ...options, ...shorter } : options);
  const names = listOf(options.fault ?? "").map(faultNamed);
  return {
    ...common,
    isFull: options.full === true,
    rounds: isDefault ? repeat : undefined,
    durationMs: options.duration === undefined ? undefined : durationOf(String(options.duration)),
    faults: Array.from({ length: repeat }, () => names).flat(),
    clients: numberOption("--clients", options.clients, { min: 1, max: 1000, otherwise: 16 }),
    shardCounts: options.shards === undefined ? undefined : listOf(options.shards).map(shardCount),
    mix: mixOf(listOf(options.ops ?? "")),
  };
}

function durationOf(text: string): number {
  const durationMs = parseHumanDurationMs(text);
  if (durationMs) return durationMs;
  throw usageError(`--duration takes a time with its unit, such as 10m or 8h, not ${text}.`);
}

/** Throws a usage error for a workload that the system does not have. */
function workloadsOf(plugin: Pick<DrillPlugin, "workloads">, { workload }: OptionValues): string[] | undefined {
  try {
    return workload === undefined ? undefined : chooseWorkloads(plugin, listOf(workload));
  } catch (error) {
    throw isDrillError(error, "bad-plan") ? usageError(error.message) : error;
  }
}

function acceptedOf(names: string[]): string[] {
  try {
    requireAcceptable(names);
    return names;
  } catch (error) {
    throw isDrillError(error, "bad-plan") ? usageError(error.message) : error;
  }
}

const shardCount = (text: string): number => numberOption("--shards", text, { min: 1, max: 1000, otherwise: 1 });

const listOf = (text: string | boolean): string[] => String(text).split(",").filter(Boolean);

function faultNamed(name: string): FaultName {
  const found = drillName(name);
  if (found) return found;
  throw usageError(`There is no fault ${name}. Faults: ${faultNames.join(", ")}.`);
}

function mixOf(shares: readonly string[]): Record<string, number> {
  const entries = shares.map((share) => {
    const match = /^([\w-]+)=(\d+)$/.exec(share);
    if (!match) throw usageError(`--ops takes shares such as read=4,write=3, not ${share}.`);
    return [match[1] as string, Number(match[2])] as const;
  });
  return Object.fromEntries(entries);
}

async function writeReport(
  { report, page }: DrillResult,
  installation: string | undefined,
  folder: string,
): Promise<string[]> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const base = join(folder, `${installation ?? report.system}-${report.startedAt.replaceAll(/[-:]|\.\d+/g, "")}`);
  const files = [`${base}.json`];
  await writeFile(`${base}.json`, `${JSON.stringify(report, undefined, 2)}\n`);
  if (page !== undefined) {
    await writeFile(`${base}.html`, page);
    files.push(`${base}.html`);
  }
  return files;
}
