/**
 * Which commands clients ran, how long they took and how they ended, for INFO, SLOWLOG and LATENCY.
 *
 * Times run until the reply. A write's time includes the disk and the replicas, since it is not answered before they
 * have it. Time that a client chose to wait (BLPOP) does not count. Reads that arrive together are answered together,
 * and each counts with an equal share of the time. Reads that may take long are run alone (connection.ts), so their
 * time is exact.
 */
import { performance } from "node:perf_hooks";
import { type Reply, ReplyError } from "../../reply.ts";
import { Histogram } from "../activity/histogram.ts";
import { LatencyMonitor } from "../activity/latency-monitor.ts";
import { SlowLog } from "../activity/slow-log.ts";
import { type Args, fullNameOf, hasFlag } from "../command.ts";
import type { RuntimeConfig } from "../runtime-config.ts";
import type { Call, OnReplies } from "./call.ts";
import { type Command, isScript } from "./command.ts";
import type { Session } from "./session.ts";

export interface CommandActivity {
  calls: number;
  micros: number;
  /** Calls that were refused before they ran. */
  rejected: number;
  /** Calls that ended with an error. */
  failed: number;
  latency: Histogram | undefined;
}

/** Scripts can return any error code. Once there are this many codes, new ones are counted together. */
const MAX_ERROR_CODES = 128;
const OTHERS = "OTHERS";

export class CommandStats {
  readonly slowLog = new SlowLog();
  readonly latencyMonitor = new LatencyMonitor();
  readonly #config: RuntimeConfig;
  readonly #ofCommand = new Map<Command, CommandActivity>();
  /** By full name, such as `config|get`. */
  #byName = new Map<string, CommandActivity>();
  #errors = new Map<string, number>();
  #errorCount = 0;

  constructor(config: RuntimeConfig) {
    this.#config = config;
  }

  get commands(): ReadonlyMap<string, CommandActivity> {
    return this.#byName;
  }

  /** How often each error code was returned. */
  get errors(): ReadonlyMap<string, number> {
    return this.#errors;
  }

  get errorCount(): number {
    return this.#errorCount;
  }

  /** Wraps `done`, so that the time (from now) and outcome of these calls are recorded before it is called. */
  timed(session: Session, kind: Call["kind"], calls: readonly Call[], done: OnReplies): OnReplies {
    const startedAt = performance.now();
    return (replies) => {
      // The calls without a reply will be executed, and counted, again.
      session.server.stats.commands -= calls.length - replies.length;
      const waitedMs = kind === "session" ? session.client.takeWaitedMs() : 0;
      this.#record(session, kind, calls, replies, performance.now() - startedAt - waitedMs);
      done(replies);
    };
  }

  /** Records a mixed pipeline. Its writes, scripts and EXECs took `commitMs` each, and the other calls share `readMs`. */
  mixed(session: Session, calls: readonly Call[], replies: readonly Reply[], commitMs: number, readMs: number): void {
    session.server.stats.commands += replies.length;
    const commits = calls.map(
      (call) =>
        call.kind === "write" || (call.kind === "session" && (call.command.name === "exec" || isScript(call.command))),
    );
    const isWrite = (_: unknown, i: number): boolean => commits[i] === true;
    const isOther = (_: unknown, i: number): boolean => commits[i] === false;
    this.#record(session, "write", calls.filter(isWrite), replies.filter(isWrite), commitMs);
    this.#record(session, "read", calls.filter(isOther), replies.filter(isOther), readMs);
  }

  rejected(command: Command, args: Args): void {
    this.#activityOf(command, args).rejected++;
  }

  /** A command that a script has called. The script's own call counts too. */
  inScript(command: Command, args: Args, reply: Reply, ms: number): void {
    this.#add(this.#activityOf(command, args), 1, reply instanceof ReplyError ? 1 : 0, ms);
  }

  /** Forgets all counters, as CONFIG RESETSTAT does. */
  reset(): void {
    this.#ofCommand.clear();
    this.#byName = new Map();
    this.#errors = new Map();
    this.#errorCount = 0;
  }

  #record(session: Session, kind: Call["kind"], calls: readonly Call[], replies: readonly Reply[], ms: number): void {
    const eachMs = kind === "read" ? ms / replies.length : ms;
    const isSlow = this.#config.slowerThanMicros >= 0 && eachMs * 1000 >= this.#config.slowerThanMicros;
    const isSpike = this.#config.spikeMs > 0 && eachMs >= this.#config.spikeMs;
    for (let i = 0; i < replies.length;) {
      const call = calls[i] as Call;
      const first = i;
      let failed = 0;
      // Count repeated calls of the same command together.
      do {
        if (replies[i] instanceof ReplyError) {
          failed++;
          this.#countError(replies[i] as ReplyError);
        }
        i++;
      } while (i < replies.length && call.kind !== "reply" && isSameCommand(calls[i] as Call, call.command));
      if (call.kind === "reply") continue;
      this.#add(this.#activityOf(call.command, call.args), i - first, failed, eachMs);
      if (isSlow) for (let at = first; at < i; at++) this.#addSlow(session, calls[at] as Call, eachMs);
      if (isSpike)
        this.latencyMonitor.add(hasFlag(call.command, "fast") ? "fast-command" : "command", Math.round(eachMs));
    }
  }

  #add(activity: CommandActivity, times: number, failed: number, eachMs: number): void {
    activity.calls += times;
    activity.failed += failed;
    activity.micros += times * eachMs * 1000;
    if (!this.#config.measuresLatency) return;
    activity.latency ??= new Histogram();
    activity.latency.add(eachMs * 1_000_000, times);
  }

  #addSlow(session: Session, call: Call, ms: number): void {
    if (call.kind === "reply") return;
    this.slowLog.add(call.name, call.args, Math.round(ms * 1000), session, this.#config.slowLogLength);
  }

  #countError({ message }: ReplyError): void {
    this.#errorCount++;
    const code = /^\S{1,32}(?= )/.exec(message)?.[0] ?? "ERR";
    const known = this.#errors.has(code) || this.#errors.size < MAX_ERROR_CODES ? code : OTHERS;
    this.#errors.set(known, (this.#errors.get(known) ?? 0) + 1);
  }

  #activityOf(command: Command, args: Args): CommandActivity {
    const known = this.#ofCommand.get(command);
    if (known) return known;
    const name = fullNameOf(command, args);
    const activity = this.#byName.get(name) ?? { calls: 0, micros: 0, rejected: 0, failed: 0, latency: undefined };
    this.#byName.set(name, activity);
    if (!command.subcommands) this.#ofCommand.set(command, activity);
    return activity;
  }
}

const isSameCommand = (call: Call, command: Command): boolean =>
  call.kind !== "reply" && call.command === command && command.subcommands === undefined;
