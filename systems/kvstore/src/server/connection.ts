/**
 * A client's connection. Pipelined requests are executed in groups of consecutive reads, or of consecutive
 * writes. Each group waits only once. So pipelined writes share a log entry and pipelined reads share a read barrier,
 * while every command still sees the effects of those before it. Other kinds of request (session/call.ts) end a group.
 * Writes, transactions and scripts also share an entry, across the reads and messages between them (mixed-groups.ts).
 *
 * Backpressure: while a group is being executed, only a little more is read from the socket. While the client does not
 * accept its replies, no more requests are executed. So a client that only sends, or never reads, blocks only itself
 * and takes at most a few megabytes here.
 *
 * A client's FIN is only seen once the data before it was read. So the socket of a blocked client (BLPOP) is never
 * paused: otherwise an item could be popped for a client that has disconnected.
 */

import type { Duplex } from "node:stream";
import { isMessage, type Reply, ReplyError } from "../reply.ts";
import { writePlain, writeReply } from "../resp/encode.ts";
import type { RequestLimits } from "../resp/limits.ts";
import { LARGE_BYTES, OutputBuffer } from "../resp/output.ts";
import { keepRequestsYoung } from "../store/garbage.ts";
import { nextTurn, Turn } from "../turns.ts";
import { type CallGroup, collectGroup } from "./call-groups.ts";
import { CallReader } from "./call-reader.ts";
import { MixedGroups } from "./mixed-groups.ts";
import { MIN_COUNTED_BYTES } from "./output-budget.ts";
import { type Call, type OnReplies, ownsReply } from "./session/call.ts";
import { disconnectFor, redirectionFor } from "./session/redirects.ts";
import { MAX_PUSHED_BYTES, type Session, stopMessages } from "./session/session.ts";
import { streamSnapshot } from "./snapshot-stream.ts";
import { DROPPED, drained, writePieces } from "./sockets.ts";
import type { MovableConnection } from "./switchover/drain.ts";
import type { Switchover } from "./switchover/switchover.ts";

/**
 * With more unsent replies than this, the client's further requests wait.
 * @limit kvstore: replies that a client has not read | the client's next commands wait. If all clients' unread replies
 * exceed half of `MAX_COMMAND_MIB`, slow readers are disconnected
 */
const OUTPUT_BYTES = 1024 * 1024;
/** The same limit for clients that have not logged in. */
const UNAUTHENTICATED_OUTPUT_BYTES = 16 * 1024;

/** The grace period before closing: after MOVED, to answer requests in flight, and for the last reply to arrive. */
const CLOSE_TIMEOUT_MS = 100;

/** After a protocol error, a client has this long to finish sending its request. Only then will it read the error. */
const LINGER_MS = 2000;

/** A client's time slice ("turn"). After it, the connection yields to the event loop so that others are served. */
const TURN_MS = 10;

const READ_AHEAD_BYTES = 16 * 1024;

export class Connection implements MovableConnection {
  readonly session: Session;
  readonly #socket: Duplex;
  readonly #input: CallReader;
  readonly #limits: RequestLimits;
  readonly #output = new OutputBuffer();
  readonly #switchover: Switchover | undefined;
  readonly #mixedGroups: MixedGroups;
  /** How many clients share the memory of the last message. */
  #recipients = 1;
  #turn: Turn | undefined;
  #isRunning = false;
  /** Parked by a switchover, or relayed. It also counts as running then. */
  #isParked = false;
  #isRetiring = false;
  #isSending = false;
  #retireTimer: NodeJS.Timeout | undefined;
  /** How many of the next replies are left out (CLIENT REPLY). */
  #skippedReplies = 0;

  constructor(socket: Duplex, session: Session, limits: RequestLimits, switchover?: Switchover) {
    this.session = session;
    this.#socket = socket;
    this.#limits = limits;
    this.#switchover = switchover;
    this.#input = new CallReader(session, limits, switchover);
    const next = (isAfterMulti: boolean) => this.#input.next(undefined, isAfterMulti);
    this.#mixedGroups = new MixedGroups(session, next, this.#input.deferred.stack);
    socket.on("data", (chunk) => this.#receive(chunk));
    socket.on("drain", () => session.server.outputBudget.update(this));
    socket.on("end", () => {
      if (this.isExecuting) session.server.departures.add();
      if (this.#isBlocked) this.destroy();
      else this.retire();
    });
  }

  get hasLeft(): boolean {
    return this.#socket.readableEnded || this.#socket.destroyed;
  }

  keepReading(): void {
    this.#socket.resume();
  }

  /** Whether the client is blocked on a key or by CLIENT PAUSE, which may last indefinitely. */
  get #isBlocked(): boolean {
    const { waiters, pause } = this.session.server;
    return waiters.isWaiting(this.session) || pause.isWaiting(this.session);
  }

  /** Whether the client waits for this server. One that does not read its replies only waits for itself. */
  get awaitsReply(): boolean {
    return this.#isBlocked || ((this.#isRunning || this.#isSending) && this.#socket.writableLength === 0);
  }

  get isExecuting(): boolean {
    return this.#isRunning && !this.#isParked && !this.#isBlocked;
  }

  get isAtRest(): boolean {
    const { isOpen, watchedCount } = this.session.transaction;
    return !this.#isRunning && !isOpen && watchedCount + this.pendingBytes + this.#output.sizeBytes === 0;
  }

  #park(): void {
    this.#isParked = true;
    this.#sendSoon();
    this.#switchover?.park(this);
  }

  resume(): void {
    this.#isParked = false;
    this.#run();
  }

  detach(): ReturnType<MovableConnection["detach"]> {
    const unanswered = this.#socket.writable && this.#skippedReplies === 0 && this.#input.takeAll();
    if (!unanswered) return undefined;
    this.#isRunning = this.#isParked = true;
    this.#send();
    return { socket: this.#socket.removeAllListeners("data"), unanswered };
  }

  /** Closes the connection once all received requests are answered, so that the client reconnects to the primary. */
  retire(): void {
    this.#isRetiring = true;
    if (this.#isRunning) return;
    this.#send();
    this.#socket.end();
  }

  #retireSoon(): void {
    this.#retireTimer ??= setTimeout(() => this.retire(), CLOSE_TIMEOUT_MS).unref();
  }

  push(reply: Reply, recipients = 1): void {
    if (this.#socket.destroyed) return;
    const before = this.#output.sizeBytes;
    writeReply(this.#output, reply, this.session.respVersion);
    // TLS encrypts a copy for each client.
    this.#recipients = this.#output.sizeBytes - before > LARGE_BYTES && !this.session.isEncrypted ? recipients : 1;
    if (this.unsentBytes > MAX_PUSHED_BYTES) {
      this.session.server.stats.slowReaders++;
      this.destroy();
    } else if (this.#output.sizeBytes >= MIN_COUNTED_BYTES) this.#send();
    else this.#sendSoon();
  }

  /**
   * This client's share of the memory for its unsent output. Subscribers share one copy of a large message; all unsent
   * messages are assumed to have as many recipients as the last one.
   */
  get outputBytes(): number {
    const bytes = this.unsentBytes;
    return bytes === 0 || this.#socket.destroyed ? 0 : Math.ceil(bytes / this.#recipients);
  }

  get pendingBytes(): number {
    return this.#input.pendingBytes;
  }

  /** The memory of the incomplete request and the open transaction. */
  get inputBytes(): number {
    return this.pendingBytes + this.session.transaction.sizeBytes;
  }

  get unsentBytes(): number {
    return this.#output.sizeBytes + this.#socket.writableLength;
  }

  destroy(): void {
    // The socket reports its end only later, and no paused command may start meanwhile.
    this.session.isEnding = true;
    this.#socket.destroy(DROPPED);
  }

  #receive(chunk: Buffer): void {
    this.session.server.stats.bytesIn += chunk.length;
    keepRequestsYoung(this.session.server.stats.bytesIn);
    if (this.#socket.writableEnded) return;
    if (this.#isRunning) this.#readAhead(chunk);
    else {
      this.#input.push(chunk);
      this.#isRunning = true;
      this.session.server.runQueue.run(this.#start);
    }
  }

  readonly #start = (): void => this.#run();

  #countInput(): void {
    if (!this.#socket.destroyed && this.session.server.inputBudget.update(this))
      this.session.server.logger.warn("requests took too much memory: disconnected the client that used the most");
  }

  #readAhead(chunk: Buffer): void {
    this.#input.pushAhead(chunk);
    this.#countInput();
    if (this.pendingBytes < READ_AHEAD_BYTES) return;
    if (!this.#isBlocked) this.#socket.pause();
    else if (this.#input.aheadBytes <= this.#limits.maxRequestBytes) return;
    else if (this.session.server.waiters.isWaiting(this.session)) this.destroy();
    else this.#socket.pause();
  }

  /** Executes groups until one has to wait; `#execute` and `#mayContinue` then continue later. */
  #run(): void {
    this.#isRunning = true;
    try {
      for (let group = this.#nextGroup(); group; group = this.#nextGroup()) {
        if (!this.#execute(group) || !this.#mayContinue()) return;
        if (!this.#input.hasRequests) break;
        if (this.#yieldIfTurnOver()) return;
      }
      if (this.#input.isHeld) this.#park();
      else if (this.pendingBytes < LARGE_BYTES || !this.#yieldIfTurnOver()) this.#becomeIdle();
    } catch (error) {
      this.session.server.logger.warn("connection dropped", { client: this.session.address, error });
      this.#socket.destroy();
    } finally {
      this.#countInput();
    }
  }

  /** Returns whether the turn is over. If so, execution continues by itself after others have had theirs. */
  #yieldIfTurnOver(): boolean {
    this.#turn ??= Turn.byClock(TURN_MS);
    if (!this.#turn.isOver()) return false;
    this.#turn = undefined;
    this.#sendSoon();
    void nextTurn().then(() => this.#run());
    return true;
  }

  /** Called once all requests are answered. Must be synchronous, or data arriving meanwhile would stay unread. */
  #becomeIdle(): void {
    if (this.#input.protocolError)
      writeReply(this.#output, new ReplyError(`ERR ${this.#input.protocolError.message}`), 2);
    this.#isRunning = false;
    // Keep the turn for a partial request: its rest may arrive before any other client is served.
    if (!this.#input.hasRequests) this.#turn = undefined;
    const isLast = this.#input.protocolError !== undefined || this.#isRetiring;
    if (isLast) this.#send();
    else this.#sendSoon();
    if (this.#socket.destroyed) return;
    if (this.#input.protocolError) this.#end(LINGER_MS);
    else if (isLast) return void this.#socket.end();
    if (this.#socket.isPaused()) this.#socket.resume();
  }

  /** Returns whether the group is already answered. If not, execution continues by itself once it is. */
  #execute(group: CallGroup): boolean {
    let isWaiting = false;
    let isAnswered = false;
    if (group.kind === "session" || group.calls.length > 1) this.#turn ??= Turn.byClock(TURN_MS);
    const onReplies: OnReplies = (given) => {
      const replies = this.#switchover?.repeats(this.session, group.calls, given) ? [] : given;
      if (replies.length > 0) this.session.client.blockedSince = undefined;
      this.#answer(group, replies);
      this.#mixedGroups.answered(group);
      // It would keep the arguments in memory.
      this.session.writeBarrier = undefined;
      this.session.pushHeld();
      // A command that had to wait may have subscribed after its client left.
      if (this.#socket.destroyed) stopMessages(this.session);
      isAnswered = true;
      if (!isWaiting || !this.#mayContinue()) return;
      // Only a write is sure to have yielded to the event loop while it waited.
      if (group.kind === "write" || !this.#input.hasRequests || !this.#yieldIfTurnOver()) this.#run();
    };
    const isWorthSending = this.#output.sizeBytes > this.session.transaction.receiptBytes;
    if (group.pipeline) group.pipeline.run(onReplies);
    else this.session.execute(group.kind, group.calls, onReplies);
    isWaiting = !isAnswered;
    // Send the replies that are ready, instead of holding them back until this group is done.
    if (isWaiting && (isWorthSending || this.#isBlocked)) this.#sendSoon();
    return isAnswered;
  }

  /** Called after each group. Returns whether the next group may follow at once. */
  #mayContinue(): boolean {
    if (this.session.replyStream || this.session.isEnding) {
      void this.#streamOrEnd();
      return false;
    }
    if (this.unsentBytes < MIN_COUNTED_BYTES) return true;
    this.#recipients = 1;
    this.#send();
    const room = this.session.isAuthenticated ? OUTPUT_BYTES : UNAUTHENTICATED_OUTPUT_BYTES;
    if (this.#socket.writableLength <= room) return true;
    void drained(this.#socket).then(() => this.#run());
    return false;
  }

  #answer({ kind, calls }: CallGroup, replies: readonly Reply[]): void {
    for (let i = calls.length - 1; i >= replies.length; i--) this.#input.deferred.stack.push(calls[i] as Call);
    for (let i = 0; i < replies.length; i++) {
      let reply = replies[i] ?? null;
      if (reply instanceof ReplyError) {
        const disconnect = disconnectFor(this.session, reply, calls[i] as Call);
        if (disconnect === "instead") {
          this.session.isEnding = true;
          return;
        }
        if (disconnect === "after") this.#retireSoon();
        reply = redirectionFor(this.session, reply);
      }
      // A CLIENT REPLY command is always the last one of its group.
      if (i === calls.length - 1)
        this.#skippedReplies = this.session.client.takeRepliesToSkip() ?? this.#skippedReplies;
      if (this.#skippedReplies > 0 && this.#skippedReplies-- && !isMessage(reply)) continue;
      if (calls[i]?.isPlain) writePlain(this.#output, reply);
      else writeReply(this.#output, reply, this.session.respVersion);
      if (kind === "read" && reply instanceof Uint8Array && ownsReply(calls[i] as Call)) this.#output.own(reply);
    }
  }

  /** Streams a requested snapshot, if any. Then ends the connection or continues with its requests. */
  async #streamOrEnd(): Promise<void> {
    this.#send();
    const { replyStream } = this.session;
    this.session.replyStream = undefined;
    try {
      if (replyStream) await streamSnapshot(this.#socket, replyStream());
    } catch (error) {
      this.session.server.logger.warn("a stream ended early", { client: this.session.address, error });
      this.#socket.destroy();
    }
    if (this.session.isEnding) this.#end();
    else this.#run();
  }

  /**
   * Ends the connection even if the client keeps its side open. Closing at once could cost the client the last reply,
   * if it has sent more requests.
   */
  #end(lingerMs = CLOSE_TIMEOUT_MS): void {
    this.#socket.end(() => setTimeout(() => this.#socket.destroy(), lingerMs).unref());
  }

  #nextGroup(): CallGroup | undefined {
    if (this.#socket.destroyed) return undefined;
    this.#input.deferred.beginGroup();
    const group = collectGroup(this.session, this.#input.next, this.#input.deferred.stack);
    return group && this.#mixedGroups.extend(group);
  }

  #sendSoon(): void {
    if (this.#isSending || this.#output.sizeBytes === 0) return;
    this.#isSending = true;
    this.session.server.flusher.add(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isSending = false;
    if (!this.#socket.destroyed) this.#send();
  };

  #send(): void {
    if (this.#output.sizeBytes === 0) return;
    this.session.server.stats.bytesOut += this.#output.sizeBytes;
    writePieces(this.#socket, this.#output.take());
    this.#output.release(this.#socket.writableLength === 0);
    this.session.server.outputBudget.update(this);
  }
}
