/**
 * Runs the commands that a Lua script calls with `redis.call`. They run on a throwaway overlay of the data; their
 * writes are collected, and later applied by every member.
 */

import { performance } from "node:perf_hooks";
import { fromLatin1 } from "../../buffers.ts";
import { KvStoreError, messageOf } from "../../errors.ts";
import { ScriptLimitError } from "../../lua/machine.ts";
import type { Value } from "../../lua/values.ts";
import { type Reply, ReplyError } from "../../reply.ts";
import type { RespVersion } from "../../resp/encode.ts";
import { ARGUMENT_BYTES } from "../../resp/limits.ts";
import { type Operation, operationSize } from "../../store/encoding/entry.ts";
import { LONG, unlessLong } from "../../store/meter.ts";
import { andThen, type MaybePromise } from "../../turns.ts";
import type { CallCheck } from "../cluster/scripts.ts";
import { abortIfWrongSlot } from "../cluster/wrong-slot.ts";
import { type Args, type CommandResult, contextIn, type ExecutionContext, type WriteCommand } from "../command.ts";
import { toLua } from "../scripts/convert.ts";
import { LOG_LEVELS, type ScriptHost } from "../scripts/library.ts";
import type { Command } from "../session/command.ts";
import { mayWrite } from "../session/may-write.ts";
import { readOrOffload, runSessionCommand, writeOrOffload } from "../session/planned.ts";
import type { Session } from "../session/session.ts";

/** Returns the command with that name in any case, or the reason why scripts may not call it. */
export type Resolve = (name: string, args: Args) => Command | ReplyError;

/**
 * The maximum size of a script's writes, since they all go into one log entry.
 * @limit kvstore: the data that one script run writes and publishes | the script's further writes are refused. Its
 * earlier writes are not rolled back
 */
const MAX_WRITTEN_BYTES = 16 * 1024 * 1024;
const WRITE_LIMIT_REACHED = new ReplyError(
  `ERR the script has written ${MAX_WRITTEN_BYTES / 1024 / 1024} MiB, and may write no more`,
);
const READONLY = new ReplyError("ERR Write commands are not allowed from read-only scripts.");
const MAX_LOG_LINES = 100;
const MAX_LOG_LINE_LENGTH = 1024;

export class ScriptCalls implements ScriptHost {
  readonly operations: Operation[] = [];
  readonly afterCommit: (() => void)[] = [];
  respVersion: RespVersion = 2;
  readonly #session: Session;
  /** SELECT changes it for the rest of the script. */
  #context: ExecutionContext;
  readonly #resolve: Resolve;
  readonly #isReadonly: boolean;
  readonly #allowsOom: boolean;
  /** Only in cluster mode. */
  readonly #clusterCheck: CallCheck | undefined;
  #writtenBytes = 0;
  #logLines = 0;
  #failure: unknown;

  constructor(
    session: Session,
    context: ExecutionContext,
    resolve: Resolve,
    isReadonly: boolean,
    flags: readonly string[],
    check?: CallCheck,
  ) {
    this.#session = session;
    this.#context = context;
    this.#resolve = resolve;
    this.#isReadonly = isReadonly;
    this.#allowsOom = flags.includes("allow-oom");
    this.#clusterCheck = check;
  }

  /** For a script on the main thread. A slow command throws, which restarts the script on a worker thread. */
  call(words: readonly string[]): Value {
    this.throwIfFailed();
    let value: MaybePromise<Value> | typeof LONG;
    try {
      value = unlessLong(this.#session.server.workLimits, () => this.callFromThread(words));
    } catch (error) {
      // No call here: the stack may be full.
      this.#failure = error;
      throw error;
    }
    if (value === LONG) throw new ScriptLimitError();
    return value as Value;
  }

  /**
   * Throws if a command has failed for a reason of this member's own. Lua takes a RangeError, such as a lack of memory,
   * for its own stack overflow: `pcall` catches it, and without `pcall` the earlier writes would be kept.
   */
  throwIfFailed(): void {
    if (this.#failure !== undefined)
      throw new KvStoreError("failed", messageOf(this.#failure), { cause: this.#failure });
  }

  callFromThread(words: readonly string[]): MaybePromise<Value> {
    const name = words[0] as string;
    const args = new Array<Buffer>(words.length - 1);
    for (let i = 0; i < args.length; i++) args[i] = fromLatin1(words[i + 1] as string);
    const command = this.#resolve(name, args);
    if (command instanceof ReplyError) return toLua(command, this.respVersion);
    const { monitors } = this.#session.server;
    if (monitors.isOn) monitors.notify("lua", this.#context.space.index, command, name, args);
    const startedAt = performance.now();
    const reply = this.#run(name, command, args);
    return reply instanceof Promise
      ? reply.then((later) => this.#finish(command, args, later, startedAt))
      : this.#finish(command, args, reply, startedAt);
  }

  #finish(command: Command, args: Args, reply: Reply, startedAt: number): Value {
    if (this.#clusterCheck) abortIfWrongSlot(reply);
    this.#session.server.commandStats.inScript(command, args, reply, performance.now() - startedAt);
    return toLua(reply, this.respVersion);
  }

  mayCall([name = "", ...texts]: readonly string[]): boolean | undefined {
    const { users, findCommand } = this.#session.server;
    const [command, user] = [findCommand(name), users.find(this.#session.client.user)];
    return command && user !== undefined && !users.dryRun(this.#session, user, command, texts.map(fromLatin1));
  }

  log(level: number, text: string): void {
    if (level < LOG_LEVELS.LOG_NOTICE || ++this.#logLines > MAX_LOG_LINES) return;
    const { logger } = this.#session.server;
    const message = { text: fromLatin1(text.slice(0, MAX_LOG_LINE_LENGTH)).toString() };
    if (level === LOG_LEVELS.LOG_WARNING) logger.warn("a script warns", message);
    else logger.info("a script says", message);
  }

  #run(name: string, command: Command, args: Args): MaybePromise<Reply> {
    const denial =
      this.#session.server.users.denialInScript(this.#session, name, args) ?? this.#clusterCheck?.(command, args);
    if (denial) return denial;
    if (this.#isReadonly && mayWrite(this.#session, command, args)) return READONLY;
    const { eviction } = this.#session.server;
    if (command.kind === "read") {
      eviction.recordAccess(this.#session, command, args, this.#context.space.index);
      this.#session.server.tracking.readInScript(this.#session, command, args);
      return readOrOffload(this.#session, command, args, this.#context);
    }
    // As in Redis, a script that has begun to write is not stopped halfway.
    const oomError =
      this.#allowsOom || this.operations.length > 0 ? undefined : eviction.refusal(this.#session, command, args);
    if (oomError) return oomError;
    if (this.#writtenBytes > MAX_WRITTEN_BYTES && mayWrite(this.#session, command, args)) return WRITE_LIMIT_REACHED;
    if (command.kind === "session" && command.planYielding && this.#context.offload)
      return andThen(command.planYielding(this.#session, args, this.#context), (outcome) => this.#record(outcome));
    if (command.kind === "session") {
      const outcome = runSessionCommand(this.#session, command, args, this.#context);
      // A message stays in memory until the script's writes are committed.
      if (outcome.afterCommit) for (const arg of args) this.#writtenBytes += arg.length + ARGUMENT_BYTES;
      return this.#record(outcome);
    }
    return andThen(writeOrOffload(this.#session, command, args, this.#context), (outcome) => {
      if (outcome.reply instanceof ReplyError && this.operations.length > 0) this.#endIfRefused(command, args);
      return this.#record(outcome);
    });
  }

  /** Ends a script if this member refuses a part of its writes, as on a full disk. Nothing that it did is kept. */
  #endIfRefused(command: WriteCommand, args: Args): void {
    const refusal = this.#session.refusal(command, args, this.#context.now, this.#context.space.index);
    if (refusal) throw new KvStoreError("ended", refusal.message);
  }

  #record({ reply, operations, afterCommit, database }: CommandResult): Reply {
    this.#context = contextIn(this.#context, database);
    for (const operation of operations) {
      this.#writtenBytes += operationSize(operation);
      this.operations.push(operation);
    }
    if (afterCommit) this.afterCommit.push(...afterCommit);
    return reply;
  }
}
