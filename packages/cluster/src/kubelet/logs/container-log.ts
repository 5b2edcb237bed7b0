/** The log of one run of one container: the file to which the program writes directly, and the times of its lines. */

import {
  closeSync,
  copyFileSync,
  type FSWatcher,
  openSync,
  statSync,
  truncateSync,
  watch,
  writeFileSync,
} from "node:fs";
import { inBackground } from "../../machinery/background.ts";
import type { Clock } from "../../machinery/types.ts";
import { tryReadJson } from "../host-files.ts";
import { LogTimes } from "./log-times.ts";

export interface LogLimits {
  /**
   * A file of this size is moved to `.1` and replaces the previous one. So at most twice this size is kept. The default
   * in Kubernetes is 10Mi.
   */
  readonly maxBytes: number;
}

/** The minimum time between two records of the file's size, so that a busy log does not keep the cluster busy. */
const SAMPLE_EVERY_MS = 20;

const POLL_EVERY_MS = 1_000;

export class ContainerLog {
  readonly path: string;
  readonly #clock: Clock;
  readonly #limits: LogLimits;
  #times: LogTimes;
  #oldTimes: LogTimes | undefined;
  #watcher: FSWatcher | undefined;
  #cancelSample: (() => void) | undefined;
  #lastSampleAt = 0;
  readonly #waiting = new Set<() => void>();
  #changes = 0;
  #rotations = 0;
  #isClosed = false;

  constructor(path: string, clock: Clock, limits: LogLimits = { maxBytes: 10 * 1024 * 1024 }) {
    this.path = path;
    this.#clock = clock;
    this.#limits = limits;
    this.#times = new LogTimes(tryReadJson<[number, number][]>(`${path}.times`));
  }

  /** Starts to watch the file. Creates it if it is missing. */
  open(): void {
    closeSync(openSync(this.path, "a"));
    try {
      this.#watcher = watch(this.path, { persistent: false }, () => inBackground(() => this.#onFileChange()));
      this.#watcher.once("error", () => this.#poll());
    } catch {
      this.#poll();
    }
    this.#sampleSize();
  }

  /** Used if the system has no file watches left. */
  #poll(): void {
    if (this.#isClosed) return;
    this.#onFileChange();
    this.#clock.after(POLL_EVERY_MS, () => this.#poll());
  }

  /** Must be called when nothing more will be written. */
  close(): void {
    if (this.#isClosed) return;
    this.#cancelSample?.();
    this.#sampleSize();
    this.#isClosed = true;
    this.#watcher?.close();
    this.#wake();
    bestEffort(() => writeFileSync(`${this.path}.times`, JSON.stringify(this.#times)));
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** How often the file was rotated. A reader's position is only valid until the next rotation. */
  get rotations(): number {
    return this.#rotations;
  }

  get rotatedPath(): string {
    return `${this.path}.1`;
  }

  get sizeBytes(): number {
    return sizeOf(this.path);
  }

  /** When the line that ends at byte `end` was written. Lines carry no times, so the file's size is sampled. */
  timeAt(end: number, isRotated: boolean): number {
    const times = isRotated ? this.#oldTimes : this.#times;
    return times?.at(end, this.#clock.now()) ?? this.#clock.now();
  }

  /** A counter. Read it before the file and pass it to `changed`, so that output during the read is not missed. */
  get changes(): number {
    return this.#changes;
  }

  /** Resolves once there are more changes than `seen`, when the log is closed, or when the signal aborts. */
  async changed(signal: AbortSignal, seen = this.#changes): Promise<void> {
    if (this.#changes > seen || this.#isClosed || signal.aborted) return;
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        // A reader that follows the log uses one signal for all its waits.
        signal.removeEventListener("abort", wake);
        this.#waiting.delete(wake);
        resolve();
      };
      this.#waiting.add(wake);
      signal.addEventListener("abort", wake);
    });
  }

  #onFileChange(): void {
    if (this.#isClosed || this.#cancelSample !== undefined) return;
    const waitMs = this.#lastSampleAt + SAMPLE_EVERY_MS - this.#clock.now();
    if (waitMs <= 0) this.#sampleSize();
    else {
      this.#cancelSample = this.#clock.after(waitMs, () => {
        this.#cancelSample = undefined;
        this.#sampleSize();
      });
    }
  }

  #sampleSize(): void {
    const size = sizeOf(this.path);
    this.#lastSampleAt = this.#clock.now();
    this.#times.record(size, this.#lastSampleAt);
    if (size > this.#limits.maxBytes) bestEffort(() => this.#rotate());
    this.#wake();
  }

  /**
   * Copies the file and then truncates it, because the program keeps it open, so it can't be replaced. Output between
   * these two steps is lost. This is a known disadvantage of the method, which logrotate calls copytruncate.
   */
  #rotate(): void {
    copyFileSync(this.path, this.rotatedPath);
    truncateSync(this.path, 0);
    this.#oldTimes = this.#times;
    this.#times = new LogTimes();
    this.#rotations += 1;
  }

  #wake(): void {
    this.#changes += 1;
    for (const resolve of this.#waiting) resolve();
  }
}

/** Ignores errors, such as a full disk or a deleted folder. At worst, this loses the times of lines and old output. */
function bestEffort(write: () => void): void {
  try {
    write();
  } catch {}
}

function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}
