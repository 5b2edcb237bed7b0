/**
 * Tracks the long-running Lua script, if there is one. It first exceeded its time slice on the main thread. Its changes
 * were then dropped, and it runs again on a worker thread (thread.ts).
 *
 * Until it is done, no data changes. Reads go on. Writes wait, and from `busy-reply-threshold` on they are refused, as
 * in Redis. Since a script works on a throwaway overlay of the data, it can be killed at any time without a trace.
 */
import { MAX_TIMER_MS } from "@coracle/base/async";
import { KvStoreError } from "../../errors.ts";
import { OK, type Reply, ReplyError } from "../../reply.ts";
import type { Args } from "../command.ts";
import type { RuntimeConfig } from "../runtime-config.ts";
import type { ThreadHost } from "./library.ts";
import type { Result } from "./program.ts";
import { type Job, killedError, type ProgramThread, startThread } from "./thread.ts";

export interface ScriptCall {
  /** The function, or the checksum of the script. */
  readonly name: string;
  readonly isFunction: boolean;
  /** The client's command. */
  readonly words: Args;
}

interface RunningScript extends ScriptCall {
  readonly startedAt: number;
  /** From when the time until BUSY counts. */
  busySince?: number;
  timer?: NodeJS.Timeout;
  /** Whether the timer has fired, which may be a little early by `performance.now`. */
  isOverdue?: boolean;
  thread?: ProgramThread;
  /** Why the script must end. */
  stopReason?: Error;
}

/** How much CPU time a script may use on the main thread, where it blocks clients and replication. */
const TIME_SLICE_MS = 50;
/**
 * No data can change while a script runs.
 * @limit kvstore: the running time of a script, in minutes | the script is aborted, and changes nothing
 */
const MAX_MINUTES = 10;

const busyText = (kill: string): string =>
  `BUSY Redis is busy running a script. You can only call ${kill} KILL or SHUTDOWN NOSAVE.`;
const BUSY_SCRIPT = new ReplyError(busyText("SCRIPT"));
const BUSY_FUNCTION = new ReplyError(busyText("FUNCTION"));
const KILLED = new KvStoreError("ended", "ERR Script killed by user with SCRIPT KILL... Nothing that it did is kept.");
const IDLE = new ReplyError("NOTBUSY No scripts in execution right now.");

export class LongScript {
  readonly #config: Pick<RuntimeConfig, "busyMs">;
  readonly #refuseWaiting: (reason: KvStoreError) => void;
  #running: RunningScript | undefined;

  /** `refuseWaiting` fails the queued writes. It is called once the script has run for `busy-reply-threshold`. */
  constructor(config: Pick<RuntimeConfig, "busyMs">, refuseWaiting: (reason: KvStoreError) => void) {
    this.#config = config;
    this.#refuseWaiting = refuseWaiting;
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** The answer to commands that would have to wait. Undefined if there is no script, or it has not run for long. */
  get refusal(): ReplyError | undefined {
    const running = this.#running;
    if (running?.busySince === undefined) return undefined;
    const isBusy = running.isOverdue || performance.now() - running.busySince >= this.#busyMs;
    return isBusy ? busyWith(running) : undefined;
  }

  get timeSliceMs(): number {
    return Math.min(TIME_SLICE_MS, this.#busyMs);
  }

  /** The call, and how long it has run. */
  get current(): (ScriptCall & { readonly durationMs: number }) | undefined {
    const running = this.#running;
    return running && { ...running, durationMs: Math.round(performance.now() - running.startedAt) };
  }

  /** Registers a command that has exceeded its time slice and will be restarted. `end` must follow. */
  begin(call: ScriptCall, startedAt: number): void {
    this.announce(call);
    this.#countFrom(startedAt);
  }

  /** Like `begin`, for a script. `run` must follow too. The start of its thread does not count towards BUSY. */
  announce(call: ScriptCall): void {
    this.end();
    this.#running = { ...call, startedAt: performance.now() };
  }

  #countFrom(startedAt: number): void {
    if (!this.#running || this.#running.timer) return;
    const waitMs = Math.min(MAX_TIMER_MS, Math.max(0, this.#busyMs - (performance.now() - startedAt)));
    this.#running.busySince = startedAt;
    this.#running.timer = setTimeout(() => this.#stopWaiting(), waitMs).unref();
  }

  /** Runs the program to its end. Rejects if it was ended before. `commandBytes` is what a command may use. */
  async run(job: Job, calls: ThreadHost, commandBytes: number): Promise<Result> {
    this.throwIfKilled();
    const running = this.#running as RunningScript;
    running.thread = startThread(job, calls, commandBytes, () => this.#countFrom(performance.now()));
    const deadline = setTimeout(() => this.stop(killedError(`it took ${MAX_MINUTES} minutes`)), MAX_MINUTES * 60_000);
    try {
      return await running.thread.result;
    } finally {
      clearTimeout(deadline);
    }
  }

  /** Throws if the running script was killed. A slow transaction or XREADGROUP counts as a script too. */
  throwIfKilled(): void {
    if (this.#running?.stopReason) throw this.#running.stopReason;
  }

  end(): void {
    clearTimeout(this.#running?.timer);
    this.#running = undefined;
  }

  /** The BUSY error if a FUNCTION command finds a script running, or a SCRIPT command finds a function. */
  mismatch(isFunction: boolean): ReplyError | undefined {
    return this.#running && this.#running.isFunction !== isFunction ? busyWith(this.#running) : undefined;
  }

  /** SCRIPT KILL and FUNCTION KILL, which end only scripts and functions respectively. */
  kill(isFunction: boolean): Reply {
    if (!this.#running) return IDLE;
    const mismatch = this.mismatch(isFunction);
    if (!mismatch) this.stop(KILLED);
    return mismatch ?? OK;
  }

  /** Ends the script, if there is one, with this error. */
  stop(reason: Error): void {
    if (!this.#running) return;
    this.#running.stopReason ??= reason;
    this.#running.thread?.end(reason);
  }

  get #busyMs(): number {
    return this.#config.busyMs || Number.POSITIVE_INFINITY;
  }

  #stopWaiting(): void {
    if (!this.#running) return;
    this.#running.isOverdue = true;
    this.#refuseWaiting(new KvStoreError("busy", busyWith(this.#running).message));
  }
}

const busyWith = ({ isFunction }: ScriptCall): ReplyError => (isFunction ? BUSY_FUNCTION : BUSY_SCRIPT);
