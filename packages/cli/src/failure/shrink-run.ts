/** Runs the drills that the shrinker asks for, keeps the folder of the smallest failure, and counts how often it repeats. */
import { rm } from "node:fs/promises";
import {
  anomalyLabel,
  type Failure,
  failureOf,
  isSmaller,
  mainAnomalyOf,
  type Setup,
  type Shrunk,
  type Symptom,
  setupText,
  shrink,
} from "@coracle/drill";
import { CliError, NO_VERDICT } from "../errors.ts";
import { type FailureFolder, readEntries, writeFirstPage } from "./folder.ts";
import { privateDir } from "./private-files.ts";
import { keepFailure, RERUN_ADVICE, type Rerun, type RerunReport, type RerunResult, rerun } from "./rerun.ts";

/** Once a run has failed, the search leaves the rest of the time to the repeats. */
const SEARCH_SHARE = 0.65;
/** For stopping the last cluster. */
const CLEAN_UP_MS = 15_000;

export interface ShrinkOptions {
  /** The first run that shows one of these decides which must stay. */
  readonly symptoms: readonly Symptom[];
  readonly original: Failure;
  /** Where the smallest failure goes. */
  readonly out: string;
  readonly durationMs: number;
  readonly repeat: number;
  readonly signal: AbortSignal;
  /** Runs one drill under a display of its progress. `run` resolves with what to say of its result. */
  step(title: string, run: (log: (line: string) => void) => Promise<string>): Promise<void>;
}

export class ShrinkRun {
  /** All that came to their end. */
  runs = 0;
  /** The smallest failure so far, which is in `out`. */
  smallest: FailureFolder | undefined;
  readonly #rerun: Rerun;
  readonly #options: ShrinkOptions;
  readonly #startedAt = performance.now();
  #best: Failure | undefined;
  #state: Pick<Shrunk, "repeats" | "isComplete"> = { repeats: { runs: 0, failures: 0 }, isComplete: false };

  constructor(rerun: Rerun, options: ShrinkOptions) {
    this.#rerun = rerun;
    this.#options = options;
  }

  /** Also resolves if it is interrupted, or the time is up. */
  async run(): Promise<void> {
    const { original, repeat } = this.#options;
    const search = shrink(original);
    for (let next = search.next(); ;) {
      if (next.done) {
        await this.#update({ isComplete: true });
        break;
      }
      const result = await this.#try(`Run ${this.runs + 1}`, next.value, this.#best ? SEARCH_SHARE : 1, true);
      if (result === "stopped") break;
      next = search.next(result);
    }
    for (let runs = 1, failures = 0; this.#best && runs <= repeat; runs++) {
      const result = await this.#try(`Repeat ${runs} of ${repeat}`, this.#best.setup, 1, false);
      if (result === "stopped") return;
      failures += Number(result !== undefined);
      await this.#update({ repeats: { runs, failures } });
    }
  }

  async #try(title: string, setup: Setup, share: number, mayKeep: boolean): Promise<Failure | undefined | "stopped"> {
    const { durationMs, symptoms, step } = this.#options;
    const leftMs = Math.floor(this.#startedAt + share * durationMs - CLEAN_UP_MS - performance.now());
    if (leftMs <= 0 || this.#options.signal.aborted) return "stopped";
    const stop = new AbortController();
    const abort = (): void => stop.abort();
    const timer = setTimeout(abort, leftMs);
    this.#options.signal.addEventListener("abort", abort);
    let outcome: Failure | undefined | "stopped";
    const judge = async (result: RerunResult): Promise<string> => {
      if ("problem" in result && this.runs === 0)
        throw new CliError(`${result.problem}\nNothing was shrunk. ${RERUN_ADVICE}`, { exitCode: NO_VERDICT });
      this.runs++;
      if ("problem" in result) return result.problem;
      const { report } = result;
      const failure = failureOf(report, this.#best ? [this.#best.symptom] : symptoms);
      const other = mainAnomalyOf(report);
      if (!failure) return other ? `not the same: ${anomalyLabel(other)}` : "no anomaly";
      outcome = failure;
      if (mayKeep && (!this.#best || isSmaller(failure.setup, this.#best.setup))) await this.#keep(failure, result);
      return `the same anomaly: ${anomalyLabel(failure.symptom)}`;
    };
    await step(
      `${title}, after ${Math.round((performance.now() - this.#startedAt) / 1000)} of ${durationMs / 1000} s: ${setupText(setup)}`,
      (log) =>
        rerun(this.#rerun, setup, { signal: stop.signal, log }, judge).catch((error: unknown) => {
          if (error !== stop.signal.reason) throw error;
          outcome = "stopped";
          return "stopped";
        }),
    ).finally(() => {
      clearTimeout(timer);
      this.#options.signal.removeEventListener("abort", abort);
    });
    return outcome;
  }

  async #keep(failure: Failure, result: RerunReport): Promise<void> {
    const replaced = this.smallest?.record.privateId;
    this.smallest = await keepFailure(this.#rerun, result, this.#options.out);
    this.#best = failure;
    if (replaced) await rm(privateDir(this.#rerun.home, replaced), { recursive: true, force: true });
    await this.#update({});
  }

  async #update(change: Partial<Shrunk>): Promise<void> {
    this.#state = { ...this.#state, ...change };
    if (!this.smallest || !this.#best) return;
    const [{ symptom }, { original }] = [this.#best, this.#options];
    const { shrunk: earlier, operations } = this.#rerun.failure.record;
    const shrunk = { symptom, from: earlier?.from ?? { ...original.setup, operations }, ...this.#state };
    this.smallest = { ...this.smallest, record: { ...this.smallest.record, shrunk } };
    await writeFirstPage(this.smallest, await readEntries(this.smallest));
  }
}
