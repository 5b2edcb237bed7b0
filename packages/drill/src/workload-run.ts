/** Runs a drill's workloads round after round, records what their clients saw, and has each round checked. */
import { setTimeout as delay } from "node:timers/promises";
import { Random } from "@coracle/sim";
import { type Anomaly, READER, type WorkloadOperation } from "./anomalies/anomaly.ts";
import { isAnswered } from "./anomalies/order.ts";
import type { DrillWorkload, RoundPlan, Script, WorkloadInput } from "./client-workload.ts";
import type { DrillContext } from "./context.ts";
import type { FaultSpan } from "./coverage.ts";
import { DrillError } from "./errors.ts";
import { addAnomalies, checkRound } from "./evidence-words.ts";
import type { RoundLog } from "./history.ts";
import { Meetings } from "./meetings.ts";
import type { Members } from "./members.ts";
import type { Access, DrillPlugin, Member } from "./plugin.ts";
import { backoffMs, lightPauseMs } from "./time-limit.ts";
import { reasonOf } from "./wait.ts";
import { cutMessage, type OperationCoverage, type WorkloadReport } from "./workload-report.ts";

/** All clients of a workload send at the same ticks, so that a light load still has conflicts. */
const TICK_MS = 100;
/** Between the faults, they send only at one of so many ticks. */
const QUIET_TICKS = 4;
/** Races within the service need many tries, and a fault should meet operations in flight. */
const BURST_TICK_MS = 20;
/** They begin with a burst of their own. Before the first fault, every operation is answered, and nothing excuses an error. */
export const OPENING_MS = 4000;
const JITTER_MS = 5;
/** It bounds a history, and with it the memory, the sizes of values, and the time of a check. */
const ROUND_MS = 30_000;
const FINISH_TICK_MS = 50;
/** The final reads of a round are cut once they have had both this time and these answers, or no answer for this time. */
const FINISH_TIMEOUT_MS = 30_000;
const FINISH_ANSWERS = FINISH_TIMEOUT_MS / FINISH_TICK_MS;
/** The opening goes on until the workloads have had so many answers, on average. */
const OPENING_ANSWERS = 100;
const CLEAN_UP_TRIES = 2;
const MAX_REASON_LENGTH = 160;

const NOT_CHOSEN = "to run them, add --workload all";
const CLOCK_FAULT = "the service relies on its clocks, and a fault changed one";

export interface WorkloadRunOptions {
  readonly workloads: Readonly<Record<string, DrillWorkload>>;
  /** The names of those that run. */
  readonly chosen: readonly string[];
  readonly access: Access;
  readonly prefix: string;
  readonly seed: number;
  /** The anomalies and commands that are reported, but are no reason to stop. */
  readonly accept?: readonly string[] | undefined;
  /** Gets each round at its end. */
  readonly roundLog?: RoundLog;
  /** The drill's monotonic clock, in milliseconds. */
  now(): number;
  /** Whether a fault has begun to change a member's wall clock. */
  hasChangedClock(): boolean;
  /** Whether the load runs at full speed for the moment, so that a fault meets operations in flight. */
  isBursting?(): boolean;
  /** Ends the rounds without their final reads. */
  readonly signal?: AbortSignal | undefined;
}

export interface WorkloadRun {
  /** Whether an anomaly is proven, however the operations under way end. */
  hasAnomaly(): boolean;
  /** Whether the workloads have done the work that should come before the first fault. */
  hasOpened(): boolean;
  /** Ends the current rounds. A service that has not recovered is not asked for their final state. Never rejects. */
  stop(options?: { readonly hasRecovered: boolean }): Promise<void>;
  /** Call this after `stop`. There is no verdict if a workload's own code has thrown, or if a round was cut. */
  facts(faults?: readonly FaultSpan[]): { readonly workloads: WorkloadReport[]; readonly noVerdict?: string };
}

/** Resolves `all` and `none`. Throws `bad-plan` for a name that the plug-in does not have. */
export function chooseWorkloads({ workloads = {} }: Pick<DrillPlugin, "workloads">, names: readonly string[]) {
  const known = Object.keys(workloads);
  const unknown = names.find((name) => ![...known, "all", "none"].includes(name));
  if (unknown === undefined) return known.filter((name) => names.includes(name) || names.includes("all"));
  throw new DrillError("bad-plan", `There is no workload ${unknown}. This system has: ${known.join(", ") || "none"}.`);
}

/** The members at another port than the drill's. A pod that does not declare it is left out. */
export function accessAt(context: DrillContext, members: Members, port: number | undefined): Access {
  if (port === undefined) return members;
  const moved = (member: Member): Member[] => {
    const { spec, status } = members.pod(member.name) ?? {};
    const isDeclared = spec?.containers.some(({ ports }) => ports?.some((each) => each.containerPort === port));
    const address = isDeclared && status?.podIP;
    return address ? [{ ...member, ...context.reach({ name: member.name, address }, port) }] : [];
  };
  // Not a copy: the drill goes on updating what it knows of the members.
  return Object.assign(Object.create(members), { members: () => members.members().flatMap(moved) });
}

export function startWorkloads(options: WorkloadRunOptions): WorkloadRun {
  const random = new Random(options.seed);
  const openingEndsAt = options.now() + OPENING_MS;
  const isBursting = (): boolean => options.now() < openingEndsAt || options.isBursting?.() === true;
  const runners = Object.entries(options.workloads).map(
    ([name, workload]) => new Runner(name, workload, { ...options, isBursting }, random.fork()),
  );
  const running = Promise.all(runners.map((runner) => runner.run()));
  return {
    hasAnomaly: () => runners.some((runner) => runner.hasAnomaly()),
    hasOpened() {
      const active = runners.filter((runner) => runner.isActive());
      return active.reduce((sum, { answers, openingAnswers }) => sum + answers - openingAnswers, 0) >= 0;
    },
    async stop({ hasRecovered } = { hasRecovered: true }) {
      for (const runner of runners) runner.stop(hasRecovered);
      await running;
    },
    facts(faults = []) {
      const noVerdict = [...runners.map(({ failure }) => failure), ...runners.map(({ cut }) => cut)].find(Boolean);
      return {
        workloads: runners.map((runner) => runner.report(faults)),
        ...(noVerdict !== undefined && { noVerdict }),
      };
    },
  };
}

type Operation = WorkloadOperation<WorkloadInput>;

interface RoundState {
  readonly key: string;
  readonly history: Operation[];
  readonly end: AbortController;
  /** Set if the service has rejected a command, of which it may have done a part. */
  isVoid: boolean;
  /** What a check has found before the round's end. */
  anomalies: readonly Anomaly[];
  accepted: readonly Anomaly[];
  checkedAtMs?: number;
}

/** One workload. */
class Runner {
  /** Why the workload's own code could not go on. */
  failure: string | undefined;
  /** Why a round has no final state, although the service has recovered. */
  cut: string | undefined;
  answers = 0;
  readonly openingAnswers: number;
  readonly #name: string;
  readonly #workload: DrillWorkload;
  readonly #options: WorkloadRunOptions;
  readonly #random: Random;
  /** Apart from `#random`, whose draws depend on the timing. */
  readonly #conductRandom: Random;
  readonly #meetings = new Meetings();
  readonly #anomalies = new Map<string, Anomaly>();
  readonly #accepted = new Map<string, Anomaly>();
  /** These three go by the operation's `op`. */
  readonly #checked = new Map<string, number>();
  readonly #leftOut: Map<string, string>;
  readonly #lastFailures = new Map<string, string>();
  #round: RoundState | undefined;
  #clientCount = 0;
  #needsClocks = false;
  #isStopping = false;
  #mayFinish = true;

  constructor(name: string, workload: DrillWorkload, options: WorkloadRunOptions, random: Random) {
    this.#name = name;
    this.#workload = workload;
    this.#options = options;
    this.#random = random;
    this.#conductRandom = random.fork();
    this.openingAnswers = workload.openingAnswers ?? OPENING_ANSWERS;
    this.#leftOut = new Map(Object.entries(workload.leftOut ?? {}));
  }

  /** Never rejects: that would end the process with a fault still in force. */
  async run(): Promise<void> {
    try {
      this.#needsClocks = this.#workload.needsClocks?.(this.#options.access) ?? false;
      for (let n = 0; !this.#isStopping && this.#whyEnded() === undefined; n++) await this.#runRound(n);
    } catch (error) {
      this.#fail(error);
    }
  }

  stop(mayFinish: boolean): void {
    [this.#isStopping, this.#mayFinish] = [true, mayFinish];
    this.#round?.end.abort();
  }

  isActive(): boolean {
    return !this.#isStopping && this.#whyEnded() === undefined;
  }

  hasAnomaly(): boolean {
    if (this.#round) this.#check(this.#round);
    return this.#anomalies.size > 0 || (this.#round?.anomalies.length ?? 0) > 0;
  }

  report(faults: readonly FaultSpan[]): WorkloadReport {
    const operations = Object.entries(this.#workload.operations ?? {}).map(([op, name]): OperationCoverage => {
      const checked = this.#checked.get(op) ?? 0;
      const met = faults.length > 0 && { faults: this.#meetings.faultsOf(op, faults) };
      return checked > 0 ? { name, checked, ...met } : { name, checked, reason: this.#whyUnchecked(op) };
    });
    const isChosen = this.#options.chosen.includes(this.#name);
    const accepted = this.#accepted.size > 0 && { accepted: [...this.#accepted.values()] };
    const anomalies = [...this.#anomalies.values()];
    return { name: this.#name, isChosen, operations, ...this.#meetings.conducts(), anomalies, ...accepted };
  }

  #whyUnchecked(op: string): string {
    const failure = this.#lastFailures.get(op) ?? (this.#checked.size === 0 && [...this.#lastFailures.values()][0]);
    const reason =
      this.#whyEnded() ??
      this.#leftOut.get(op) ??
      (failure ? `the last attempt failed: ${failure}` : "none took effect in a round that was read back");
    return reason.slice(0, MAX_REASON_LENGTH).replace(/[.\s]+$/, "");
  }

  /** Why no further round begins. */
  #whyEnded(): string | undefined {
    if (!this.#options.chosen.includes(this.#name)) return NOT_CHOSEN;
    if (this.failure !== undefined) return "the workload failed";
    const objection = this.#workload.whyNotRun?.(this.#options.access);
    if (objection !== undefined) return objection;
    if (this.#isClockWrong()) return CLOCK_FAULT;
    const { optional = [], operations } = this.#workload;
    const needed = [...this.#leftOut].find(([op]) => !optional.includes(op));
    const isEmpty = Object.keys(operations ?? {}).every((op) => this.#leftOut.has(op));
    return needed?.[1] ?? (isEmpty ? ([...this.#leftOut.values()][0] ?? "it has no operations") : undefined);
  }

  #isClockWrong(): boolean {
    return this.#needsClocks && this.#options.hasChangedClock();
  }

  #fail(error: unknown): void {
    this.failure ??= `The workload ${this.#name} failed, which says nothing about the service: ${reasonOf(error)}`;
    this.stop(false);
  }

  async #runRound(number: number): Promise<void> {
    // The braces are a hash tag: in a store with shards, a round's keys are together.
    const key = `${this.#options.prefix}:{${this.#name}-${number}}`;
    const round: RoundState = {
      key,
      history: [],
      end: new AbortController(),
      isVoid: false,
      anomalies: [],
      accepted: [],
    };
    const operations = Object.keys(this.#workload.operations).filter((op) => !this.#leftOut.has(op));
    let values = 0;
    const plan = this.#workload.plan({
      random: this.#random,
      operations,
      accepted: this.#options.accept,
      value: () => ++values,
    });
    this.#round = round;
    const timer = setTimeout(() => round.end.abort(), this.#workload.roundMs ?? ROUND_MS);
    await Promise.all(plan.clients.map((script, n) => this.#runClient(round, script, n)));
    clearTimeout(timer);
    // Its clients have nothing to do.
    if (round.history.length === 0) return this.stop(false);
    const isFinished = await this.#finish(round, plan);
    if (round.history.some(({ isRefused }) => !isRefused)) await this.#cleanUp(round, plan);
    this.#round = undefined;
    if (this.#check(round) && isFinished) {
      for (const { input } of round.history.filter((each) => this.#isTelling(each)))
        this.#checked.set(input.op, (this.#checked.get(input.op) ?? 0) + 1);
      this.#meetings.add(round.history.filter((each) => !isAnswered(each) || this.#isTelling(each)));
    }
    const hasAnomaly = round.anomalies.some(({ kind }) => !this.#anomalies.has(kind));
    const { history, checkedAtMs } = round;
    this.#options.roundLog?.add({ workload: this.#name, key, operations: history, checkedAtMs, hasAnomaly });
    const checked = { name: this.#name, workload: this.#workload, history };
    addAnomalies(this.#anomalies, round.anomalies, checked);
    addAnomalies(this.#accepted, round.accepted, checked);
  }

  #isTelling(operation: Operation): boolean {
    return isAnswered(operation) && (this.#workload.isTelling?.(operation) ?? true);
  }

  async #runClient(round: RoundState, script: Script<WorkloadInput, unknown>, number: number): Promise<void> {
    const { signal } = round.end;
    const { now, isBursting, access } = this.#options;
    const awaitTick = async (failures: number): Promise<boolean> => {
      const isFast = isBursting?.() === true;
      const pauseMs = (isFast ? backoffMs : lightPauseMs)(failures, access, this.#random.next());
      const tickMs = isFast ? BURST_TICK_MS : TICK_MS;
      for (let tick = Math.floor((now() + pauseMs) / tickMs) + 1; !signal.aborted; tick++) {
        const waitMs = Math.max(0, tick * tickMs - now()) + JITTER_MS * this.#random.next();
        await delay(waitMs, undefined, { signal }).catch(() => {});
        if (isFast || tick % QUIET_TICKS === 0 || this.#workload.isFrequent || isBursting?.()) break;
      }
      return !signal.aborted;
    };
    await this.#follow(round, script, `c${number}`, awaitTick, signal).catch((error) => this.#fail(error));
  }

  /** Resolves with whether the final state was read. */
  async #finish(round: RoundState, { finish }: RoundPlan<WorkloadInput, unknown>): Promise<boolean> {
    if (!finish || !round.history.some(isAnswered)) return true;
    const { now, access, signal } = this.#options;
    const [startedAt, answersBefore] = [now(), this.answers];
    let [waitsSince, checkedAt] = [startedAt, startedAt];
    const awaitTick = async (failures: number): Promise<boolean> => {
      const tickMs = this.#workload.isFrequent && failures === 0 ? 0 : FINISH_TICK_MS;
      // While the faults go on, an outage either ends, or ends the drill.
      if (failures === 0 || !this.#isStopping) waitsSince = now();
      await delay(tickMs + backoffMs(failures, access, this.#random.next()));
      if (!this.#mayFinish || round.isVoid || this.#isClockWrong() || signal?.aborted) return false;
      // A broken service may give slow answers that lead nowhere.
      if (now() - checkedAt >= FINISH_TIMEOUT_MS) {
        checkedAt = now();
        if (this.#check(round) && round.anomalies.length > 0) return false;
      }
      const since = this.answers - answersBefore > FINISH_ANSWERS ? startedAt : waitsSince;
      if (now() - since < FINISH_TIMEOUT_MS) return true;
      this.cut ??= cutMessage(this.#name, failures > 0 ? [...this.#lastFailures.values()].at(-1) : undefined);
      return false;
    };
    return this.#follow(round, finish, READER, awaitTick, new AbortController().signal);
  }

  async #cleanUp({ key }: RoundState, { cleanUp = [] }: RoundPlan<WorkloadInput, unknown>): Promise<void> {
    const client = this.#workload.connect(this.#options.access, this.#clientCount++);
    const { signal } = new AbortController();
    try {
      for (const input of cleanUp)
        for (let left = CLEAN_UP_TRIES; (await client.perform(key, input, signal)).kind !== "done";)
          if (--left === 0) return;
    } finally {
      client.close();
    }
  }

  /** Performs a script's operations, one at each tick. Resolves with whether the script came to its end. */
  async #follow(
    round: RoundState,
    script: Script<WorkloadInput, unknown>,
    id: string,
    awaitTick: (failuresInARow: number) => Promise<boolean>,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { key, history } = round;
    const random = id === READER ? undefined : this.#conductRandom.fork();
    const client = this.#workload.connect(this.#options.access, this.#clientCount++, random);
    try {
      let step = script.next();
      let failures = 0;
      while (!step.done) {
        const input = step.value;
        if (input.isImmediate && failures === 0 ? signal.aborted : !(await awaitTick(failures))) break;
        const calledAt = this.#options.now();
        const operation = { client: id, key, input, calledAt, returnedAt: Infinity, output: undefined };
        history.push(operation);
        const outcome = await client.perform(key, input, signal);
        if (outcome.kind !== "done") Object.assign(operation, { error: outcome.reason, failedAt: this.#options.now() });
        if (outcome.kind === "unsupported") return this.#leaveOut(round, input.op, outcome.reason);
        if (outcome.kind !== "done") this.#lastFailures.set(input.op, outcome.reason);
        else this.answers++;
        failures = outcome.kind === "done" ? 0 : failures + 1;
        const answer = outcome.kind === "done" && { returnedAt: this.#options.now(), output: outcome.output };
        const { member, commands, replies, conduct } = outcome;
        const refusal = outcome.kind === "refused" && { isRefused: true };
        Object.assign(operation, answer, { member, commands, replies }, conduct && { conduct }, refusal);
        step = script.next(outcome);
      }
      return step.done === true;
    } finally {
      client.close();
    }
  }

  #leaveOut(round: RoundState, op: string, reason: string): false {
    this.#leftOut.set(op, reason);
    round.isVoid = true;
    round.end.abort();
    return false;
  }

  /** Returns whether the round could be checked. */
  #check(round: RoundState): boolean {
    if (round.isVoid || this.#isClockWrong()) return false;
    try {
      const { anomalies, accepted } = checkRound(this.#workload, round.history, this.#options.accept);
      round.checkedAtMs = this.#options.now();
      if (anomalies.length > 0) round.anomalies = anomalies;
      if (accepted.length > 0) round.accepted = accepted;
      return true;
    } catch (error) {
      this.#fail(error);
      return false;
    }
  }
}
