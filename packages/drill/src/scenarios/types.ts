/**
 * Drills of systems that are not a linearizable store. One example is a chain, which has no leader, and where confirmed
 * data becomes certain only with time. Such a system provides whole scenarios: what is done to it, and what must hold
 * afterwards. Its module exports them as `drill`.
 */
import type { ScenarioContext } from "../context.ts";
import type { AllowedExit, ContainerExit } from "../exits.ts";
import type { Comparison } from "../storage/comparison.ts";
import type { Unchecked } from "../unchecked.ts";

export interface ScenarioVerdict {
  /** What was done and measured, for people to read. */
  readonly facts: Readonly<Record<string, string | number>>;
  /** The violated guarantees; empty if all is well. */
  readonly broken: readonly string[];
  /** What could not be checked, such as "payments". `facts` gives the reasons. */
  readonly unchecked?: readonly string[];
  /** Why it was not run, if this cluster does not support it. */
  readonly skipped?: string;
  /** Why it could not be judged, if the drill could not reach a member. */
  readonly noVerdict?: string;
}

/**
 * A `ScenarioContext`. A caller may also pass a `ScenarioSite`, which lacks `log`: at a call `Caller` is unknown, while
 * inside the method the compiler takes the second branch.
 */
type RunContext<Caller> = unknown extends Caller ? Unchecked : ScenarioContext;

/** `Shared` is what continues during all scenarios of a drill, such as load; see `ScenarioPlugin.begin`. */
export interface Scenario<Shared = undefined> {
  readonly summary: string;
  /**
   * Must remove its faults, even if it fails. Rejects with `impossible`, before it changes anything, if this cluster
   * can't run it.
   */
  run<Caller>(context: RunContext<Caller>, shared: Shared): Promise<ScenarioVerdict>;
}

export interface ScenarioPlugin<Shared = undefined> {
  readonly scenarios: Readonly<Record<string, Scenario<Shared>>>;
  /** The scenarios to run if the user does not name any. */
  readonly usual: readonly string[];
  /** Ports of the pods that the scenarios connect to. Default: none. */
  readonly ports?: readonly number[];
  /**
   * Exits that the pods make on purpose. Any other that no fault has caused breaks a promise, so `[]` allows none. Default:
   * exits are only reported.
   */
  readonly allowExits?: readonly AllowedExit[];
  /** Called once, before the first scenario. */
  begin?<Caller>(context: RunContext<Caller>): Promise<Shared>;
  /** Called once after the last scenario, even if one has failed. Checks what only all of them together can show. */
  end?<Caller>(context: RunContext<Caller>, shared: Shared): Promise<ScenarioVerdict>;
}

export interface ScenarioResult extends ScenarioVerdict {
  readonly scenario: string;
  /** When it began, since the report's `startedAt`. Older reports lack it. */
  readonly atMs?: number;
  readonly durationMs: number;
  /** What a disk fault has changed, and how it was repaired, as sentences. */
  readonly notes?: readonly string[];
}

export interface ScenarioReport {
  readonly system: string;
  readonly cluster: string;
  readonly startedAt: string;
  readonly seed: number;
  readonly results: readonly ScenarioResult[];
  /** The exits of containers that no fault has caused. Older reports lack them. */
  readonly exits?: readonly ContainerExit[];
  /** The final check of the members' data. Absent for a system that has none, and in older reports. */
  readonly comparison?: Comparison;
  /** Set if the drill was inconclusive, with the reason. */
  readonly noVerdict?: string;
  /** The violated guarantees of all scenarios, each with the scenario's name before it. */
  readonly broken: readonly string[];
}

export const isScenarioPlugin = (plugin: object): plugin is ScenarioPlugin<unknown> => "scenarios" in plugin;
