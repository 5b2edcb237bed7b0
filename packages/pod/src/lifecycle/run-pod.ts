/**
 * Starts and stops a pod.
 *
 *     start phases in order ─▶ ready ─▶ (SIGTERM) unready ─▶ drain ─▶ stop phases in reverse ─▶ exit 0
 *
 * The pod must become unready before it stops: Services keep sending to it for a moment after it was told to stop, and
 * those requests must still be served. Failures while stopping are logged, and the stop goes on. A pod that can't stop
 * cleanly within its grace period exits anyway.
 */
import { defined } from "@coracle/base";
import { pause } from "@coracle/base/async";
import { postponeCompiler } from "@coracle/base/compiler";
import { cpuPressure } from "@coracle/base/cpu-pressure";
import { withDeadline } from "../deadline.ts";
import { messageOf, PodError } from "../errors.ts";
import type { Phase, PodProcess, PodRuntime, RunPodOptions } from "./types.ts";

/** Resolves once all phases have started. If one fails, stops the earlier ones, rejects, and exits with 1. */
export async function runPod(options: RunPodOptions): Promise<PodRuntime> {
  const pod = new Pod(options);
  await pod.start();
  return pod;
}

const signals = ["SIGTERM", "SIGINT"] as const;
const crashes = ["uncaughtException", "unhandledRejection"] as const;

/** The fraction of the grace period after which the phases' stop signal aborts. The rest is left for exiting. */
const ABORT_AT_FRACTION = 0.9;

class Pod implements PodRuntime {
  readonly #options: Required<Omit<RunPodOptions, "health">> & Pick<RunPodOptions, "health">;
  readonly #stopping = new AbortController();
  readonly #startedPhases: Phase[] = [];
  #starting: Promise<void> = Promise.resolve();
  #stopped: Promise<number> | undefined;
  #isStarted = false;
  #signalCount = 0;

  constructor(options: RunPodOptions) {
    this.#options = {
      drainMs: 250,
      graceMs: 25_000,
      startDeadlineMs: 300_000,
      process: process as PodProcess,
      ...defined(options),
    };
  }

  get signal(): AbortSignal {
    return this.#stopping.signal;
  }

  async start(): Promise<void> {
    this.#options.health?.hold("starting");
    this.#toggleProcessHandlers("on");
    try {
      this.#starting = this.#startPhases();
      await withDeadline("start", this.#options.startDeadlineMs, this.#starting);
    } catch (error) {
      if (!this.signal.aborted) this.#options.logger.error("the pod could not start", { error });
      await this.stop("start failed", this.signal.aborted ? 0 : 1);
      throw error;
    }
    this.#isStarted = true;
    if (this.signal.aborted) return;
    this.#options.health?.hold(undefined);
    cpuPressure.watch(this.signal, postponeCompiler);
  }

  supervise(name: string, task: (signal: AbortSignal) => Promise<void>): void {
    const { logger } = this.#options;
    const ended = (error?: unknown) => {
      if (this.signal.aborted) return;
      const cause = error ?? new PodError("task", `the task ${name} ended unexpectedly`);
      logger.error("a task failed, so the pod stops", { task: name, error: cause });
      void this.stop(`task ${name} died`, 1);
    };
    Promise.resolve()
      .then(() => task(this.signal))
      .then(() => ended(), ended);
  }

  stop(reason: string, exitCode = 0): Promise<number> {
    this.#stopped ??= this.#stopOnce(reason, exitCode);
    return this.#stopped;
  }

  async #startPhases(): Promise<void> {
    for (const phase of this.#options.phases) {
      this.signal.throwIfAborted();
      const startedAt = performance.now();
      await phase.start?.(this, this.signal);
      this.#startedPhases.push(phase);
      this.#options.logger.debug("phase started", { phase: phase.name, ms: msSince(startedAt) });
    }
  }

  async #stopOnce(reason: string, exitCode: number): Promise<number> {
    const { logger, health, drainMs, graceMs } = this.#options;
    const startedAt = performance.now();
    logger.info("stopping", { reason });
    health?.hold(`stopping: ${reason}`);
    this.#stopping.abort(new PodError("stopped", `the pod stops: ${reason}`));
    const isForced = await withDeadline(
      "stop",
      graceMs,
      this.#drainAndStop(this.#isStarted ? drainMs : 0, graceMs),
    ).then(
      () => false,
      () => true,
    );
    if (isForced) logger.error("the pod did not stop within its grace period, and exits now", { graceMs });
    else logger.info("stopped", { reason, ms: msSince(startedAt) });
    return this.#exit(isForced ? 1 : exitCode);
  }

  async #drainAndStop(drainMs: number, graceMs: number): Promise<void> {
    const deadline = new AbortController();
    const timer = setTimeout(
      () => deadline.abort(new PodError("deadline", "the grace period is nearly over")),
      graceMs * ABORT_AT_FRACTION,
    );
    try {
      await pause(drainMs, deadline.signal);
      // A phase that is still starting must finish before it can be stopped.
      await this.#starting.catch(() => undefined);
      for (const phase of this.#startedPhases.splice(0).reverse()) await this.#stopPhase(phase, deadline.signal);
    } finally {
      clearTimeout(timer);
    }
  }

  async #stopPhase(phase: Phase, deadline: AbortSignal): Promise<void> {
    const startedAt = performance.now();
    try {
      await phase.stop?.(deadline);
      this.#options.logger.debug("phase stopped", { phase: phase.name, ms: msSince(startedAt) });
    } catch (error) {
      this.#options.logger.error("a phase failed to stop; going on", { phase: phase.name, error });
    }
  }

  #exit(code: number): number {
    this.#toggleProcessHandlers("off");
    this.#options.process.exit(code);
    return code;
  }

  #toggleProcessHandlers(verb: "on" | "off"): void {
    for (const name of signals) this.#options.process[verb](name, this.#onSignal);
    for (const name of crashes) this.#options.process[verb](name, this.#onCrash);
  }

  /** The first signal stops the pod in order. The second exits at once with 130, the usual code after Ctrl-C. */
  readonly #onSignal = (name: unknown): void => {
    if (++this.#signalCount === 1) return void this.stop(String(name));
    this.#options.logger.warn("second signal: exiting at once", { signal: String(name) });
    this.#exit(130);
  };

  /** The state of the process is unknown, so do nothing more with it. Other pods take over, as after any crash. */
  readonly #onCrash = (error: unknown): void => {
    this.#options.logger.error(`crashed: ${messageOf(error)}`, { error });
    this.#exit(1);
  };
}

const msSince = (startedAt: number): number => Math.round(performance.now() - startedAt);
