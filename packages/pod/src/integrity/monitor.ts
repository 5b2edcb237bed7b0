/** Checks a member's stored data in the background and on request, and shows the result in probes, metrics and a report. */
import { randomUUID } from "node:crypto";
import { messageOf } from "@coracle/base";
import { pause } from "@coracle/base/async";
import { cpuPressure } from "@coracle/base/cpu-pressure";
import { createPace, damageIn, INTEGRITY_PATH, type IntegrityReport, VERIFY_PATH } from "@coracle/base/integrity";
import { onReaderEnded } from "@coracle/base/readers";
import { registerIntegrityMetrics } from "./metrics.ts";
import { registerReaderMetrics } from "./readers.ts";
import type { IntegrityMonitor, IntegrityOptions } from "./types.ts";

/** A follower also digests for its leader, at the same pace. Both together stay under 2 % of a core. */
const BACKGROUND_SHARE = 0.008;
/** Of the time in which this member can run. A share of a whole core would be much of what a starved one gets. */
const backgroundShare = (): number => BACKGROUND_SHARE * Math.max(0.1, 1 - cpuPressure.recent);
/** A requested check leaves clients a third of the thread. */
const REQUESTED_SHARE = 2 / 3;

/** Adds the readiness check `data`, the routes and the metrics at once. Checks begin with `start`. */
export function monitorIntegrity(options: IntegrityOptions): IntegrityMonitor {
  const { health, source, prefix } = options;
  const monitor = new Monitor(options);
  registerIntegrityMetrics(health.metrics, prefix, () => monitor.report());
  registerReaderMetrics(health.metrics, prefix);
  health.serveJson(INTEGRITY_PATH, () => monitor.report());
  health.serveAction?.(VERIFY_PATH, () => monitor.request());
  health.ready("data", () => {
    const found = source.problem();
    // A member that merely differs may be the one that is right, so it goes on serving.
    return found && found.state !== "diverged" ? `${found.state}: ${found.file}: ${found.problem}` : undefined;
  });
  return monitor;
}

class Monitor implements IntegrityMonitor {
  readonly #options: IntegrityOptions;
  readonly #run = randomUUID();
  /** Ends the present pause or check. */
  #interrupt = new AbortController();
  #loop: Promise<void> | undefined;
  #stopLogging: (() => void) | undefined;
  #isStopped = false;
  #startedChecks = 0;
  #isRequestWaiting = false;
  #isServingRequest = false;
  #progress: number | undefined;
  #lastCheck: IntegrityReport["lastCheck"];
  #intactAt: number | undefined;

  constructor(options: IntegrityOptions) {
    this.#options = options;
  }

  start(): void {
    this.#stopLogging ??= onReaderEnded(({ message }) => this.#options.logger.warn(message));
    this.#loop ??= this.#checkRegularly();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#stopLogging?.();
    this.#interrupt.abort();
    await this.#loop;
  }

  /** A check that is under way has passed some files already, so a request always gets the next one. Requests share it. */
  request(): { readonly run: string; readonly check: number } {
    this.#isRequestWaiting = true;
    if (!this.#isServingRequest) this.#interrupt.abort();
    return { run: this.#run, check: this.#startedChecks + 1 };
  }

  report(): IntegrityReport {
    const { member, group = "", source, quarantine } = this.#options;
    return {
      member,
      group,
      run: this.#run,
      problem: source.problem(),
      warnings: source.warnings?.(),
      cpuWaitShare: cpuPressure.sustained || undefined,
      election: source.election?.(),
      emptyDisk: source.emptyDisk?.(),
      appliedIndex: source.appliedIndex?.(),
      copiedBytes: source.copiedBytes?.(),
      copyTotalBytes: source.copyTotalBytes?.(),
      progress: this.#progress,
      lastCheck: this.#lastCheck,
      intactAgoMs: this.#intactAt === undefined ? undefined : Math.round(performance.now() - this.#intactAt),
      digests: source.digests(),
      repairs: quarantine?.repairs ?? 0,
      lastRepair: quarantine?.lastRepair,
    };
  }

  async #checkRegularly(): Promise<void> {
    const { intervalMs = 60_000 } = this.#options;
    for (let waitMs = intervalMs / 6; ; waitMs = intervalMs) {
      if (!this.#isRequestWaiting) await pause(waitMs, this.#interrupt.signal);
      if (this.#isStopped) return;
      this.#interrupt = new AbortController();
      this.#isServingRequest = this.#isRequestWaiting;
      this.#isRequestWaiting = false;
      await this.#check(++this.#startedChecks, this.#interrupt.signal);
      this.#isServingRequest = false;
      this.#progress = undefined;
    }
  }

  async #check(number: number, signal: AbortSignal): Promise<void> {
    const { source, logger } = this.#options;
    const known = source.problem();
    if (known && known.state !== "diverged") {
      this.#lastCheck = { number, failure: "its data is not repaired yet" };
      return;
    }
    this.#progress = 0;
    const pace = createPace(this.#isServingRequest ? REQUESTED_SHARE : backgroundShare, signal, (progress) => {
      this.#progress = progress;
    });
    try {
      await source.check(pace);
      if (signal.aborted) return;
      if (!source.problem()) this.#intactAt = performance.now();
      this.#lastCheck = { number };
    } catch (error) {
      const damage = damageIn(error);
      if (damage) {
        logger.error("the scrubber found corrupt data", { ...damage });
        this.#intactAt = undefined;
        source.onDamage(damage);
      } else if (signal.aborted) return;
      else logger.warn("the data could not be checked", { reason: messageOf(error) });
      this.#lastCheck = { number, failure: damage?.problem ?? messageOf(error), damage };
    }
  }
}
