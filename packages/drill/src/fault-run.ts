/**
 * Runs the faults of a drill (a fault-injection test) one by one: injects each, undoes it, waits until the system has
 * recovered, and records the downtime.
 */
import { setTimeout as delay } from "node:timers/promises";
import { Random } from "@coracle/sim";
import type { RunDrillOptions } from "./drill.ts";
import { DrillError, isDrillError } from "./errors.ts";
import { type FaultName, faults } from "./faults/faults.ts";
import { hasRestarted } from "./faults/signals.ts";
import type { FaultInput, FaultReport, Injection } from "./faults/types.ts";
import type { Members } from "./members.ts";
import { findUnschedulable, missingReadyPods } from "./readiness.ts";
import type { HistoryRecorder } from "./recorder.ts";
import { type SkippedFault, skippedText, unreachableMessage } from "./report.ts";
import { DataWatch } from "./storage/data-watch.ts";
import type { TermTracker } from "./terms.ts";
import { longestGap, writesContinue } from "./verdict.ts";
import { type PendingReason, waitUntilNone } from "./wait.ts";

export type FaultRunOptions = Pick<
  RunDrillOptions,
  | "plugin"
  | "context"
  | "faults"
  | "seed"
  | "timeoutMs"
  | "startTimeoutMs"
  | "holdMs"
  | "shardCounts"
  | "dataChecks"
  | "signal"
  | "report"
>;

/** Fault-free time before the first fault and after the last. */
const QUIET_MS = 1000;
/** How long a fault that forces a failover stays in force after the new leader's first write. */
const HOLD_AFTER_FAILOVER_MS = 500;
const POLL_MS = 25;
/** For conditions that ask the API server, such as the end of a rollout. */
const API_POLL_MS = 200;

export class FaultRun {
  readonly data: DataWatch;
  readonly #random: Random;
  readonly #options: FaultRunOptions;
  readonly #recorder: HistoryRecorder<unknown, unknown>;
  readonly #members: Members;
  readonly #terms: TermTracker;
  readonly #reports: FaultReport[] = [];
  readonly #skipped: SkippedFault[] = [];
  /** Number of pods when the system was last settled. */
  #podCount = 0;
  /** Tells the user what happens, under the title of the current fault. */
  #log: (line: string) => void;
  /** Returns a provisional report on the fault that is in force. */
  #currentReport: (() => FaultReport) | undefined;

  constructor(
    options: FaultRunOptions,
    recorder: HistoryRecorder<unknown, unknown>,
    members: Members,
    terms: TermTracker,
  ) {
    this.#options = options;
    this.#recorder = recorder;
    this.#members = members;
    this.#terms = terms;
    this.#log = options.report;
    this.#random = new Random(options.seed);
    this.data = new DataWatch({ ...options, report: (line) => this.#log(line) });
  }

  /** Injects all faults in a random order that the seed determines. */
  async injectAll(): Promise<void> {
    const { faults: names, report } = this.#options;
    await this.#sleep(QUIET_MS);
    for (const [n, name] of shuffled(names, this.#random).entries()) {
      const title = `${name} ${n + 1}/${names.length}`;
      report(title);
      this.#log = (line) => report(`${title}: ${line}`);
      await this.#runFault(name, this.#log);
    }
    this.#log = report;
    await this.#sleep(QUIET_MS);
  }

  /** Waits until the system has settled, before the first fault. */
  async begin(): Promise<void> {
    await this.#wait(() => missingReadyPods(this.#members.pods(), 1));
    await this.#waitUntilSettled(this.#options.startTimeoutMs).catch((error: unknown) => {
      if (!(error instanceof DrillError)) throw error;
      const reason = error.code === "unreachable" ? unreachableMessage(error.message) : error.message;
      throw new DrillError(error.code, `${reason} No fault was injected.`, { cause: error });
    });
    await this.data.begin();
  }

  /** Waits until the system has settled: all members are ready and caught up, and one of them leads. */
  async #waitUntilSettled(timeoutMs?: number): Promise<void> {
    const members = this.#members;
    await this.#wait(async () => {
      const pods = members.pods();
      const missing = missingReadyPods(pods, this.#podCount);
      if (missing !== undefined) return missing;
      // The plug-in may probe the leader, so its answer counts only if the leader was known before it was asked.
      const leaderPending = this.#terms.pendingReason();
      const unsettled = await this.#options.plugin.unsettled(members, pods.length);
      return leaderPending ?? unsettled ?? this.#terms.pendingReason();
    }, timeoutMs);
    this.#podCount = members.pods().length;
  }

  get reports(): readonly FaultReport[] {
    return this.#reports;
  }

  reportsWithCurrent(): readonly FaultReport[] {
    return this.#currentReport ? [...this.#reports, this.#currentReport()] : this.#reports;
  }

  get skipped(): readonly SkippedFault[] {
    return this.#skipped;
  }

  async #runFault(name: FaultName, report: (line: string) => void): Promise<void> {
    let termBefore = this.#terms.newest();
    let atMs = this.#recorder.now();
    const input = this.#inputOf(termBefore, report, () => {
      [termBefore, atMs] = [this.#terms.newest(), this.#recorder.now()];
    });
    let injection: Injection;
    this.#currentReport = () => this.#reportOf(name, input, { how: "" }, atMs, termBefore);
    try {
      injection = await this.#injectAndHeal(name, input, termBefore, report);
    } catch (error) {
      if (!isDrillError(error, "impossible")) throw error;
      this.#currentReport = undefined;
      this.#skipped.push({ fault: name, reason: error.message });
      report(skippedText("it", error.message));
      return this.#waitUntilSettled();
    }
    const healedAt = this.#recorder.now();
    const reportRecovery = async (): Promise<FaultReport> => {
      await this.#waitUntilSettled();
      // Members that look settled may still refuse writes, and a leader may have stepped down at the last moment.
      await this.#wait(() => this.#pendingWriteSince(Math.max(healedAt, this.#terms.after(termBefore)?.atMs ?? 0)));
      return this.#reportOf(name, input, injection, atMs, termBefore);
    };
    let faultReport = await reportRecovery();
    if (await this.data.awaitRepair()) faultReport = await reportRecovery();
    if (faultReport.newLeader === undefined) {
      // A leader may have served on while its Lease expired. The election that follows belongs to this fault.
      await this.#wait(() => (this.#terms.isRenewedSince(healedAt) ? undefined : "the Lease to be renewed"));
      if (this.#terms.after(termBefore)) faultReport = await reportRecovery();
    }
    this.#currentReport = undefined;
    const notes = [...(faultReport.notes ?? []), ...this.data.takeNotes()];
    this.#reports.push({ ...faultReport, ...(notes.length > 0 && { notes }) });
    report(`${faultReport.newLeader ?? "no other"} leads; ${Math.round(faultReport.downtimeMs)} ms without a write`);
  }

  /** Injects a fault and undoes it. Rejects with `impossible` if the cluster does not support what the fault needs. */
  async #injectAndHeal(
    name: FaultName,
    input: FaultInput,
    termBefore: number,
    report: (line: string) => void,
  ): Promise<Injection> {
    const injection = await faults[name].inject(input);
    report(injection.how);
    const since = this.#recorder.now();
    try {
      if (faults[name].endsTerm)
        await this.#waitForElection(input, termBefore, () => injection.isCut && this.#checkPartition(since));
      await injection.completed?.();
      if (injection.heal) await this.#sleep(injection.lasts ? this.#options.holdMs : HOLD_AFTER_FAILOVER_MS);
    } finally {
      await injection.heal?.();
    }
    return injection;
  }

  /** Throws if writes go on although the leader should be cut off. */
  #checkPartition(since: number): void {
    if (writesContinue(this.#recorder.writeTimes, since, this.#recorder.now()))
      throw new DrillError(
        "impossible",
        "this cluster's network plug-in leaves open connections alone when a NetworkPolicy forbids them, so the leader was not cut off; use pause instead",
      );
  }

  #inputOf(termBefore: number, log: FaultInput["log"], markStart: () => void): FaultInput {
    const { context, plugin, holdMs, timeoutMs, shardCounts } = this.#options;
    const name = this.#terms.leader();
    const leader = this.#members.members().find((member) => member.name === name);
    const pod = leader && this.#members.pod(leader.name);
    if (!leader || !pod)
      throw new DrillError(
        "not-settled",
        name === undefined ? "Nobody leads." : `${name} is reported as the leader, but is not a member.`,
      );
    return {
      context: { ...context, access: this.#members },
      plugin,
      leader,
      pod,
      holdMs,
      timeoutMs,
      waitFor: (what, condition) =>
        this.#wait(async () => ((await condition()) ? undefined : what), timeoutMs, API_POLL_MS),
      wait: (missing) => this.#wait(missing),
      shardCounts,
      pods: () => this.#members.pods(),
      newLeaders: () => this.#leadersAfter(termBefore),
      data: this.data,
      random: () => this.#random.next(),
      pause: (forMs) => this.#sleep(forMs),
      markStart,
      log,
    };
  }

  #leadersAfter(transitions: number): string[] {
    const term = this.#terms.after(transitions);
    return term ? [term.holder, ...this.#leadersAfter(term.transitions)] : [];
  }

  #reportOf(
    fault: FaultName,
    { leader }: FaultInput,
    injection: Injection,
    atMs: number,
    termBefore: number,
  ): FaultReport {
    const { failureTimes, writeTimes } = this.#recorder;
    const term = this.#terms.after(termBefore);
    const since = (time: number | undefined): number | undefined => (time === undefined ? undefined : time - atMs);
    const until = this.#recorder.now();
    const firstFailure = failureTimes.find((time) => time >= atMs);
    const outageAt = faults[fault].endsTerm ? firstFailure : undefined;
    const firstWrite = writeTimes.find((time) => time >= (term?.atMs ?? outageAt ?? atMs));
    return {
      fault,
      target: injection.target ?? leader.name,
      how: injection.how,
      atMs,
      detectedMs: since(firstFailure),
      electedMs: since(term?.atMs),
      firstWriteMs: since(firstWrite),
      formerLeader: leader.name,
      newLeader: term?.holder,
      downtimeMs: longestGap(writeTimes, atMs, until),
      recoveredMs: until - atMs,
      ...injection.findings?.(),
    };
  }

  /**
   * Waits for a write in the next term. A leader that restarts before the election timeout may go on without an
   * election, so a write after its restart counts too.
   */
  #waitForElection({ pod, leader, plugin }: FaultInput, termBefore: number, check: () => void): Promise<void> {
    let restartedAt: number | undefined;
    return this.#wait(() => {
      check();
      if (hasRestarted({ pod, container: plugin.container }, this.#members.pod(leader.name)))
        restartedAt ??= this.#recorder.now();
      const since = this.#terms.after(termBefore)?.atMs ?? restartedAt;
      return since === undefined ? `another member to lead in place of ${leader.name}` : this.#pendingWriteSince(since);
    });
  }

  #pendingWriteSince(since: number): string | undefined {
    return (this.#recorder.writeTimes.at(-1) ?? 0) > since ? undefined : "a write to be acknowledged";
  }

  /** Polls `missing`, which returns what is still awaited, until it returns undefined. */
  #wait(missing: PendingReason, timeoutMs = this.#options.timeoutMs, pollMs = POLL_MS): Promise<void> {
    const findCause = () => findUnschedulable(this.#members.pods());
    return waitUntilNone(missing, {
      timeoutMs,
      pollMs,
      signal: this.#options.signal,
      log: this.#log,
      findCause,
    });
  }

  #sleep(forMs: number): Promise<void> {
    return delay(forMs, undefined, this.#options.signal && { signal: this.#options.signal });
  }
}

function shuffled<T>(list: readonly T[], random: Random): T[] {
  return list
    .map((item) => ({ item, at: random.next() }))
    .sort((a, b) => a.at - b.at)
    .map(({ item }) => item);
}
