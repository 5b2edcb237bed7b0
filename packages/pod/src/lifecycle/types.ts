/** The types of `runPod`, which starts a program in phases and shuts it down gracefully. */
import type { HealthServer } from "../health/types.ts";
import type { Logger } from "../logging/types.ts";

/** One layer of the program. Phases start in order and stop in reverse. `stop` must end all that `start` began. */
export interface Phase {
  readonly name: string;
  /** Resolves when the phase is ready to serve. `signal` aborts if the pod is stopped meanwhile. */
  readonly start?: (pod: PodRuntime, signal: AbortSignal) => Promise<void> | void;
  /** Called once if `start` succeeded. `signal` aborts when the grace period is nearly over. */
  readonly stop?: (signal: AbortSignal) => Promise<void> | void;
}

export interface PodRuntime {
  /** Aborts as soon as the pod is told to stop, before the drain. */
  readonly signal: AbortSignal;
  /**
   * Runs a named task for the pod's whole life. If the task rejects, or resolves before `signal` aborts, the pod stops
   * with exit code 1, and Kubernetes restarts it. That is better than a half-dead pod that still passes its probes.
   */
  supervise(name: string, task: (signal: AbortSignal) => Promise<void>): void;
  /** Stops the pod in order. Resolves with the exit code once all phases have stopped. Idempotent. */
  stop(reason: string, exitCode?: number): Promise<number>;
}

export interface RunPodOptions {
  readonly phases: readonly Phase[];
  readonly logger: Logger;
  /** Kept unready while the phases start, and from the moment the pod is told to stop. */
  readonly health?: Pick<HealthServer, "hold">;
  /**
   * How long to keep serving after becoming unready, so that Services stop sending requests. Default 250. A leader
   * hands over only after this, so keep it short.
   */
  readonly drainMs?: number;
  /** Time from the signal to a forced exit; must be below terminationGracePeriodSeconds. Default 25 000. */
  readonly graceMs?: number;
  /** All phases must have started within this time. Default 300 000. */
  readonly startDeadlineMs?: number;
  /** The parts of the process that the pod uses. Tests inject their own. */
  readonly process?: PodProcess;
}

/** The parts of a process that a pod uses. */
export interface PodProcess {
  on(event: "SIGTERM" | "SIGINT" | "uncaughtException" | "unhandledRejection", listener: (what: unknown) => void): void;
  off(
    event: "SIGTERM" | "SIGINT" | "uncaughtException" | "unhandledRejection",
    listener: (what: unknown) => void,
  ): void;
  exit(code: number): void;
}
