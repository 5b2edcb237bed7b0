/**
 * Drills: put faults and load on a live system, and check whether it kept its promises. A system provides a client, its
 * operations, and the sequential object that it claims to be (`DrillPlugin`). The faults are Kubernetes' own, so a
 * drill runs on any cluster.
 *
 * ```ts
 * const faults = ["kill", "partition"];
 * const report = await runDrill({ system: "kvstore", plugin, site, faults, seed: 1, clients: 16, ...rest });
 * console.log(summaryOf(report));
 * await writeFile("drill.html", pageOf(report));
 * ```
 *
 * A system that is not such an object provides whole scenarios instead (`ScenarioPlugin`, `runScenarios`).
 */

export type { Model } from "@coracle/sim";
export { type DrillOptions, runDrill } from "./drill.ts";
export { DrillError, type DrillErrorCode } from "./errors.ts";
export { type FaultName, faultNames, faults } from "./faults/faults.ts";
export { injectedNames, injectedSpec, injectFault } from "./faults/injected.ts";
export { isRolledOut } from "./faults/objects.ts";
export { amongThemselves, cutOff, selects } from "./faults/partition.ts";
export { type HeavyRequest, type HeavyResult, heavyVerdict } from "./heavy.ts";
export { pageOf } from "./page.ts";
export type {
  Access,
  DrillClient,
  DrillPlugin,
  HeavyWork,
  Leader,
  Member,
  Names,
  OperationKind,
  Outcome,
} from "./plugin.ts";
export type { DrillProgress } from "./progress.ts";
export { type RegisterInput, type RegisterOutput, registers } from "./register.ts";
export type { DowntimeReport, DrillReport, FaultReport, SkippedFault } from "./report.ts";
export { crashPod, replacePods, wipePod } from "./scenarios/pods.ts";
export { runScenarios, type ScenarioOptions, scenarioSummary } from "./scenarios/run.ts";
export {
  isScenarioPlugin,
  type Scenario,
  type ScenarioPlugin,
  type ScenarioReport,
  type ScenarioResult,
  type ScenarioSite,
  type ScenarioVerdict,
} from "./scenarios/types.ts";
export type { ExecResult, Site } from "./site.ts";
export { summaryOf } from "./summary.ts";
export { claimOf, volumePodOf } from "./volume-pod.ts";
