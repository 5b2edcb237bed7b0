/** A client's session: its settings and transaction. Executes the client's commands in order. */
import { KvStoreError } from "../errors.ts";
import { QUEUED, type Reply, ReplyError, replyBytes } from "../reply.ts";
import type { RespVersion } from "../resp/encode.ts";
import type { Operation } from "../store/entry.ts";
import { admitRead, canReadNow, failureReply, refuseForOlder, refuseWrite } from "./access.ts";
import type { Call } from "./calls.ts";
import { ClientState } from "./client-state.ts";
import { answerRead, type ReadCommand, type WriteCommand } from "./command.ts";
import type { ServerContext } from "./context.ts";
import { Transaction } from "./transaction.ts";

export class Session {
  readonly id: number;
  /** The client's address, `host:port`. */
  readonly address: string;
  /** The server's address, `host:port`. */
  readonly localAddress: string;
  readonly server: ServerContext;
  readonly connectedAt = Date.now();
  readonly transaction: Transaction;
  readonly client = new ClientState();
  name = "";
  library = "";
  libraryVersion = "";
  respVersion: RespVersion = 2;
  lastCommand = "";
  lastActiveAt = Date.now();
  isAuthenticated: boolean;
  /** Set this to end the connection once everything before is answered. */
  isEnding = false;
  /**
   * This member is no longer the primary. A client that connected to a primary must not get old data, even if replicas
   * are allowed to answer reads.
   */
  isDeposed = false;
  /** The names of the channels as text. */
  readonly subscriptions = { channel: new Set<string>(), pattern: new Set<string>(), shard: new Set<string>() };
  /** The id of the replacement content that this client is sending (commands/replacement.ts). */
  replacement: string | undefined;
  /** If set, the connection sends this stream (SNAPSHOT) after the reply. */
  takeOver: (() => AsyncIterable<Uint8Array>) | undefined;

  constructor(id: number, [address, localAddress]: readonly [string, string], server: ServerContext) {
    this.id = id;
    this.address = address;
    this.localAddress = localAddress;
    this.server = server;
    this.transaction = new Transaction(server.watchers);
    this.isAuthenticated = server.passwords().length === 0;
  }

  /** Sends a message that the client has not asked for. */
  push(reply: Reply): void {
    this.server.connectionOf(this)?.push(reply);
  }

  get isClosed(): boolean {
    return this.isEnding || this.server.connectionOf(this) === undefined;
  }

  /** Whether the client may be gone. It may also have closed only its own side, and still read its replies. */
  get hasLeft(): boolean {
    return this.server.connectionOf(this)?.hasLeft ?? true;
  }

  /**
   * Executes consecutive calls of one kind, which may include replies that are already known. `answer` is called
   * exactly once, with the replies in order. It is called before this returns, unless something has to be waited for.
   * If the replies to reads grow large, only the first ones are returned, and the rest must be executed again.
   */
  execute(kind: Call["kind"], calls: readonly Call[], answer: Done): void {
    const { pause, activity, tracking, monitors } = this.server;
    if (pause.isOn && pause.holds(this, calls)) {
      // Do nothing for a client that has disconnected meanwhile.
      this.server.connectionOf(this)?.keepReading();
      pause.wait(this, () => {
        if (!this.isClosed) this.execute(kind, calls, answer);
      });
      return;
    }
    this.lastActiveAt = Date.now();
    this.server.stats.commands += calls.length;
    const told = monitors.isOn ? monitors.watch(this, kind, calls, answer) : answer;
    const done = tracking.before(this, calls, activity.timed(this, kind, calls, told));
    try {
      if (kind === "write") this.#write(calls, done);
      else if (kind === "read" && canReadNow(this.server.backend)) done(this.#readAll(calls));
      else this.#executeSlowly(kind, calls).then(done, (error: unknown) => done(this.#unexpected(calls, error)));
    } catch (error) {
      done(this.#unexpected(calls, error));
    }
  }

  async #executeSlowly(kind: Call["kind"], calls: readonly Call[]): Promise<readonly Reply[]> {
    if (kind !== "read") return Promise.all(calls.map((call) => this.#answer(call)));
    const refusal = await admitRead(this);
    return refusal ? calls.map((call) => (call.kind === "reply" ? call.reply : refusal)) : this.#readAll(calls);
  }

  #unexpected(calls: readonly Call[], error: unknown): readonly Reply[] {
    this.server.logger.error("a command failed unexpectedly", { error });
    const isDamage = error instanceof KvStoreError && error.code === "damaged";
    const reply = new ReplyError(
      isDamage ? `MISCONF ${error.message}` : "ERR internal error; the server's log says more",
    );
    return calls.map(() => reply);
  }

  #answer(call: Call): Reply | Promise<Reply> {
    if (call.kind === "reply") return call.reply;
    if (call.kind === "queue") return this.#queue(call);
    return call.kind === "session" ? call.command.run(this, call.args) : new ReplyError("ERR mixed calls");
  }

  #queue(call: Call & { kind: "queue" }): Reply {
    this.transaction.queue(call.command, call.args);
    return QUEUED;
  }

  #readAll(calls: readonly Call[]): readonly Reply[] {
    const { cursors, lookups, tracking } = this.server;
    const space = lookups.reader();
    const replies: Reply[] = [];
    let size = 0;
    for (const call of calls) {
      const reply = call.kind === "read" ? answerRead(call.command, space, call.args, cursors) : replyOf(call);
      replies.push(reply);
      size += replyBytes(reply);
      if (size > PART_BYTES) break;
    }
    if (this.client.tracking) tracking.readAll(this, calls.slice(0, replies.length));
    return replies;
  }

  runRead(command: ReadCommand, args: readonly Buffer[]): Reply {
    if (this.client.tracking) this.server.tracking.read(this, command, args);
    return answerRead(command, this.server.lookups.reader(), args, this.server.cursors);
  }

  #write(calls: readonly Call[], done: Done): void {
    const now = Date.now();
    const operations: Operation[] = [];
    // The replies that are already known. The log's answers fill the gaps in order.
    const known: (Reply | undefined)[] = [];
    for (const call of calls) {
      const planned = call.kind === "write" ? this.planWrite(call.command, call.args, now) : replyOf(call);
      if (isOperation(planned)) operations.push(planned);
      known.push(isOperation(planned) ? undefined : planned);
    }
    if (operations.length === 0) {
      done(known as readonly Reply[]);
      return;
    }
    this.server.proposer.propose(operations, {
      author: this,
      acknowledged: (replies, first) => {
        let next = first;
        done(calls.map((call, i) => (known[i] === undefined ? answerOf(call, replies[next++] ?? null) : known[i])));
      },
      failed: (error) => {
        const reply = failureReply(this.server.backend, error);
        done(known.map((answer) => (answer === undefined ? reply : answer)));
      },
    });
  }

  /** The operation to log for a write, or the reason why it is refused. */
  planWrite(command: WriteCommand, args: readonly Buffer[], now: number): Operation | ReplyError {
    return this.refusal(command, args, now) ?? command.plan(args, now, this.server.notes);
  }

  /** Why this member does not take such a write now. */
  refusal(command: WriteCommand, args: readonly Buffer[], now: number): ReplyError | undefined {
    const frees = typeof command.frees === "function" ? command.frees(args, now) : command.frees;
    const { backend } = this.server;
    return (
      refuseWrite(backend, frees) ?? (command.since === undefined ? undefined : refuseForOlder(backend, command.since))
    );
  }

  /**
   * Logs one operation and returns the reply. It is an error if the log did not acknowledge the operation. Never
   * rejects. The reply is null if `isCalledOff` returns true when the operation's turn has come.
   */
  async commit(operation: Operation, isCalledOff?: () => boolean): Promise<Reply> {
    return (await this.commitAll([operation], isCalledOff))[0] ?? null;
  }

  /** Like `commit`, for several operations in one log entry. */
  commitAll(operations: readonly Operation[], isCalledOff?: () => boolean): Promise<readonly Reply[]> {
    return new Promise((resolve) => {
      this.server.proposer.propose(operations, {
        author: this,
        isCalledOff,
        acknowledged: (replies, first, count) => resolve(replies.slice(first, first + count)),
        failed: (error) => resolve(operations.map(() => failureReply(this.server.backend, error))),
      });
    });
  }
}

/** Once the replies to a row of reads reach this size, the remaining reads wait. */
const PART_BYTES = 1024 * 1024;

type Done = (replies: readonly Reply[]) => void;

const replyOf = (call: Call): Reply => (call.kind === "reply" ? call.reply : new ReplyError("ERR mixed calls"));

const isOperation = (planned: Operation | Reply): planned is Operation =>
  typeof planned === "object" && planned !== null && "code" in planned;

function answerOf(call: Call, reply: Reply): Reply {
  if (call.kind !== "write" || reply instanceof ReplyError) return reply;
  return call.command.answer ? call.command.answer(reply) : reply;
}
