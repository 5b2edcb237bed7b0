/** A started container: its process, its log, and how it ends. */
import type { Clock } from "../../machinery/types.ts";
import { tryReadFile } from "../host-files.ts";
import type { ContainerSpec } from "../isolation/types.ts";
import type { ContainerLog } from "../logs/container-log.ts";
import type { ContainerProcess, Exit } from "../process/container-process.ts";
import { oomKills } from "../process/proc.ts";

export interface ExitStatus {
  readonly exitCode: number;
  readonly reason?: string;
}

export class RunningContainer {
  readonly name: string;
  readonly containerID: string;
  readonly spec: ContainerSpec;
  readonly process: ContainerProcess;
  readonly log: ContainerLog;
  readonly ended: Promise<ExitStatus>;
  readonly startedAt: number;
  readonly #clock: Clock;
  readonly #oomKillsBefore = oomKills();
  #wasKilledByUs = false;
  #isOutOfMemory = false;
  #wasAttached = false;
  #hasEnded = false;
  #cancelKill: (() => void) | undefined;
  #killAt = Number.POSITIVE_INFINITY;

  constructor(
    name: string,
    containerID: string,
    spec: ContainerSpec,
    process: ContainerProcess,
    log: ContainerLog,
    clock: Clock,
  ) {
    this.name = name;
    this.containerID = containerID;
    this.spec = spec;
    this.process = process;
    this.log = log;
    this.#clock = clock;
    this.startedAt = clock.now();
    this.ended = process.exit.then((exit) => this.#end(exit));
  }

  #end({ exitCode, wasKilled }: Exit): ExitStatus {
    this.#hasEnded = true;
    this.#cancelKill?.();
    this.log.close();
    const wasOomKilled =
      exitCode === SIGKILL_EXIT_CODE && !wasKilled && !this.#wasKilledByUs && oomKills() > this.#oomKillsBefore;
    if (this.#isOutOfMemory) return { exitCode: SIGKILL_EXIT_CODE, reason: "OOMKilled" };
    return { exitCode, ...(wasOomKilled && { reason: "OOMKilled" }) };
  }

  /**
   * Asks the program to end, but not in its first moments. A signal between fork and exec could be lost. And if the
   * program has not set up its signal handler yet, it would end without cleaning up.
   */
  terminate(): void {
    const waitMs = this.startedAt + MIN_AGE_FOR_TERM_MS - this.#clock.now();
    if (waitMs <= 0) this.process.terminate(this.spec.hasTty);
    else this.#clock.after(waitMs, () => this.#hasEnded || this.process.terminate(this.spec.hasTty));
  }

  /**
   * The position in the log at which an attached client begins. The first client sees all earlier output, such as a
   * prompt; later ones don't.
   */
  takeAttachOffset(): number {
    const offset = this.#wasAttached ? this.log.sizeBytes : 0;
    this.#wasAttached = true;
    return offset;
  }

  /** Kills the container after `graceMs`. Another call can only make this earlier. */
  killAfter(graceMs: number): void {
    const at = this.#clock.now() + graceMs;
    if (at >= this.#killAt) return;
    this.#killAt = at;
    this.#cancelKill?.();
    if (graceMs <= 0) this.kill();
    else this.#cancelKill = this.#clock.after(graceMs, () => this.kill());
  }

  /** Ends the container as the kernel does if memory runs out. */
  killForMemory(): void {
    this.#isOutOfMemory = true;
    this.kill();
  }

  kill(): void {
    this.#wasKilledByUs = true;
    this.process.kill();
  }
}

/** 128 plus the signal's number. */
const SIGKILL_EXIT_CODE = 137;
const MIN_AGE_FOR_TERM_MS = 100;

const MAX_MESSAGE_BYTES = 4096;

/**
 * The message that the container wrote to its terminationMessagePath. If that is empty, the end of the log
 * `fallbackLog`, as the policy FallbackToLogsOnError requires.
 */
export function terminationMessage(path: string, fallbackLog: string | undefined): string {
  const message = tailOf(path);
  return message || fallbackLog === undefined ? message : tailOf(fallbackLog);
}

const tailOf = (path: string): string => tryReadFile(path)?.slice(-MAX_MESSAGE_BYTES) ?? "";
