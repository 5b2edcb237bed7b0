/** Runs the leader's tasks for one term, and restarts a failed task with exponential backoff. */
import { pause } from "@coracle/base/async";
import { codeOf, MojaveError, messageOf } from "../errors.ts";
import type { LeaderTask, Term } from "./task.ts";
import { waitForEvent } from "./wait-for-event.ts";

export interface Failure {
  readonly task: string;
  readonly isVital: boolean;
  readonly reason: string;
  /** When the task first failed without having run steadily since, by the monotonic clock. */
  readonly since: number;
}

const FIRST_BLOCK_MS = 2_000;
const FIRST_PAUSE_MS = 250;
const MAX_PAUSE_MS = 30_000;
/** The backoff's cap after an `unreachable` error, so that the end of an outage is noticed soon. */
const UNREACHABLE_PAUSE_MS = 5_000;
/** A task that has run for this long counts as recovered. */
const STEADY_MS = 60_000;

export class Supervisor {
  readonly #tasks: readonly LeaderTask[];
  readonly #failures = new Map<string, Failure>();

  constructor(tasks: readonly LeaderTask[]) {
    this.#tasks = tasks;
  }

  get failures(): readonly Failure[] {
    return [...this.#failures.values()];
  }

  /** Resolves once the term is over and all tasks have ended. With `isHeld`, the first block waits for the other tasks. */
  async run(term: Term, isHeld = false): Promise<void> {
    this.#failures.clear();
    // Start the other tasks after the first block: everybody is waiting for it, and their first steps would delay it.
    const firstBlock = waitForEvent(isHeld ? 0 : FIRST_BLOCK_MS, term.signal, (wake) => term.chain.subscribe(wake));
    const run = async (task: LeaderTask) => {
      if (!task.isVital) await firstBlock;
      await this.#supervise(task, term);
    };
    await Promise.all(this.#tasks.map(run));
    this.#failures.clear();
  }

  async #supervise(task: LeaderTask, term: Term): Promise<void> {
    const { signal, logger, epoch } = term;
    for (let pauseMs = FIRST_PAUSE_MS; !signal.aborted; pauseMs = Math.min(pauseMs * 2, MAX_PAUSE_MS)) {
      const recover = () => {
        this.#failures.delete(task.name);
        pauseMs = FIRST_PAUSE_MS / 2; // Resets the backoff, which the loop doubles after the next failure.
      };
      const steady = setTimeout(recover, STEADY_MS);
      const error = await task.run(term, recover).then(
        () => new MojaveError("refused", "it ended"),
        (reason: unknown) => reason,
      );
      clearTimeout(steady);
      // The term's signal may abort a moment after the error.
      if (codeOf(error) === "not-leader") await pause(pauseMs, signal);
      if (signal.aborted) return;
      if (codeOf(error) === "unreachable") pauseMs = Math.min(pauseMs, UNREACHABLE_PAUSE_MS);
      const reason = messageOf(error);
      const before = this.#failures.get(task.name);
      const since = before?.since ?? performance.now();
      this.#failures.set(task.name, { task: task.name, isVital: task.isVital, reason, since });
      // Log each reason prominently only once, however often the task is tried.
      logger[before?.reason === reason ? "debug" : "warn"]("a leader's task has failed and is started again", {
        task: task.name,
        reason,
        epoch,
        pauseMs,
      });
      await pause(pauseMs, signal);
    }
  }
}
