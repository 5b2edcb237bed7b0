/**
 * Clients that are blocked on a key (BLPOP and related commands). They are served in arrival order, in one of two ways.
 * `serve` adds their pops to the batch of writes that fills the key, or to the next batch after a slow write. So they
 * have their item as soon as the writer has its reply. `#retry` proposes a separate write, after other changes or when
 * a batch had no room. A client that has timed out or disconnected never pops anything.
 */
import { cpuTime } from "../../cpu-time.ts";
import { type Reply, ReplyError } from "../../reply.ts";
import { OPERATIONS } from "../../store/apply/operations.ts";
import type { Operation } from "../../store/encoding/entry.ts";
import type { Keyspace } from "../../store/keyspace.ts";
import { type CommandResult, contextIn, type ExecutionContext } from "../command.ts";
import { keyIdOf } from "../key-id.ts";
import type { BlockedClients, PlannedWrite } from "../proposal.ts";
import { proposalOf, runPlanned } from "./planned.ts";
import type { Session } from "./session.ts";

export interface WaitingCall {
  readonly session: Session;
  readonly keys: readonly Buffer[];
  /** 0: wait for ever. */
  readonly timeoutMs: number;
  readonly timeoutReply: Reply;
  /** If one client finds nothing at a key, the others that await the same type of value are skipped. */
  readonly awaitedType: string | undefined;
  readonly wakesOnDelete: boolean;
  /** For a command that may find something merely because time passes. It is read again after each such attempt. */
  readonly schedule?: { readonly retryInMs: number } | undefined;
  /** Runs the command. Returns undefined, without changing anything, if there is still nothing to return. */
  readonly tryServe: (context: ExecutionContext) => CommandResult | undefined;
}

interface Waiter {
  readonly call: WaitingCall;
  readonly keyIds: readonly string[];
  readonly done: (reply: Reply) => void;
  /** A pending attempt that was proposed separately, not as part of a writer's batch. */
  attempt: Promise<Reply> | undefined;
  /** Whether the client has popped something and only waits for the commit. */
  isServed: boolean;
  /** The reply that ended the waiting while an attempt was under way. The attempt may still succeed. */
  endReply: Reply | undefined;
  isDone: boolean;
  retryTimer?: NodeJS.Timeout;
}

/** How long one batch may spend on waiting clients. The remaining ones are served in later batches. */
const SERVE_MS = 10;
const MAX_SERVED_PER_BATCH = 1000;

/** `mayUnblock` does not look for the keys of these operations, and assumes that they may unblock any client. */
const MAY_TOUCH_ANY_KEY = new Set<number>(
  (["transaction", "move", "swap", "copyInto"] as const).map((name) => OPERATIONS[name].code),
);

export class Waiters implements Omit<BlockedClients, "touched"> {
  readonly #byKey = new Map<string, Set<Waiter>>();
  readonly #bySession = new Map<Session, Waiter>();
  /** Keys that have changed in the batch whose dry run is under way. */
  readonly #readyKeys = new Set<string>();
  #keysToRetry = new Set<string>();

  get count(): number {
    return this.#bySession.size;
  }

  get keyCount(): number {
    return this.#byKey.size;
  }

  /** How many keys have a blocked client that also wakes when the key is deleted. */
  get removalKeyCount(): number {
    const calls = [...this.#bySession.values()].filter(({ call }) => call.wakesOnDelete);
    return new Set(calls.flatMap(({ keyIds }) => keyIds)).size;
  }

  isWaiting(session: Session): boolean {
    return this.#bySession.has(session);
  }

  keysOf(session: Session): readonly Buffer[] {
    return this.#bySession.get(session)?.call.keys ?? [];
  }

  wait(call: WaitingCall): Promise<Reply> {
    return new Promise((resolve) => {
      const keyIds = [...new Set(call.keys.map((key) => keyIdOf(call.session.database, key)))];
      const startedAt = performance.now();
      call.session.client.blockedSince ??= startedAt;
      const leftMs = Math.max(1, call.timeoutMs - Math.floor(startedAt - call.session.client.blockedSince));
      const timer =
        call.timeoutMs > 0 ? setTimeout(() => this.#end(waiter, call.timeoutReply), leftMs).unref() : undefined;
      const done = (reply: Reply): void => {
        call.session.client.waited(performance.now() - startedAt);
        clearTimeout(timer);
        clearTimeout(waiter.retryTimer);
        resolve(reply);
      };
      const state = { attempt: undefined, isServed: false, endReply: undefined, isDone: false };
      const waiter: Waiter = { call, keyIds, done, ...state };
      this.#bySession.set(call.session, waiter);
      this.#followSchedule(waiter);
      call.session.server.connectionOf(call.session)?.keepReading();
      for (const keyId of keyIds) {
        const waiting = this.#byKey.get(keyId);
        if (waiting) waiting.add(waiter);
        else this.#byKey.set(keyId, new Set([waiter]));
        // The key may have changed between the first attempt and now.
        this.#scheduleRetry(keyId);
      }
    });
  }

  mayUnblock(operations: readonly Operation[]): boolean {
    if (this.#byKey.size === 0) return false;
    return operations.some(
      ({ code, args, database = 0 }) =>
        MAY_TOUCH_ANY_KEY.has(code) || args.some((arg) => this.#byKey.has(keyIdOf(database, arg))),
    );
  }

  touched(database: number | undefined, key: Uint8Array | undefined, isGone: boolean): void {
    if (this.#byKey.size === 0) return;
    for (const keyId of this.#idsToWake(database, key, isGone)) this.#readyKeys.add(keyId);
  }

  hasReadyKeys(): boolean {
    return this.#readyKeys.size > 0;
  }

  serve(space: Keyspace, now: number, batch: PlannedWrite[]): boolean {
    if (this.#readyKeys.size === 0) return true;
    const context: ExecutionContext = { space, now };
    const deadline = cpuTime.now() + SERVE_MS;
    const maxBatchLength = batch.length + MAX_SERVED_PER_BATCH;
    // Serving a client may change further keys. They are added to the end of this set while it is walked.
    for (const keyId of this.#readyKeys) {
      this.#readyKeys.delete(keyId);
      const exhaustedTypes = new Set<string | undefined>();
      for (const waiter of this.#byKey.get(keyId) ?? []) {
        if (batch.length >= maxBatchLength || cpuTime.now() > deadline) {
          this.#scheduleRetry(keyId);
          break;
        }
        const { awaitedType, session } = waiter.call;
        if (awaitedType !== undefined && exhaustedTypes.has(awaitedType)) continue;
        let outcome: CommandResult | undefined;
        try {
          outcome = this.#tryServe(waiter, context);
        } catch (error) {
          proposalOf(
            session,
            () => NOTHING,
            (reply) => this.#finish(waiter, reply),
          ).failed(error);
          return false;
        }
        const result = outcome;
        if (result)
          batch.push({
            operations: result.operations,
            proposal: proposalOf(
              session,
              () => result,
              (reply) => this.#finish(waiter, reply),
            ),
          });
        else if (canBeServed(waiter)) exhaustedTypes.add(awaitedType);
      }
    }
    return true;
  }

  serveLater(): void {
    for (const keyId of this.#readyKeys) this.#scheduleRetry(keyId);
    this.#readyKeys.clear();
  }

  /**
   * Call this for changes other than a client's write, such as expiry. `isGone` means deleted. Without `key`, the whole
   * database has changed; without `database`, all have.
   */
  changed(database: number | undefined, key: Uint8Array | undefined, isGone: boolean): void {
    for (const keyId of this.#idsToWake(database, key, isGone)) this.#scheduleRetry(keyId);
  }

  /** Unblocks a client with `reply`, by default the timeout reply. Returns whether the client was blocked. */
  end(session: Session, reply?: Reply): boolean {
    const waiter = this.#bySession.get(session);
    if (waiter) this.#end(waiter, reply ?? waiter.call.timeoutReply);
    return waiter !== undefined;
  }

  endAll(reply: Reply): void {
    for (const waiter of [...this.#bySession.values()]) this.#end(waiter, reply);
  }

  *#idsToWake(database: number | undefined, key: Uint8Array | undefined, isGone: boolean): Generator<string> {
    if (this.#byKey.size === 0) return;
    const start = database === undefined ? "" : keyIdOf(database, key);
    for (const keyId of key ? [start] : [...this.#byKey.keys()].filter((other) => other.startsWith(start))) {
      const waiting = this.#byKey.get(keyId);
      if (waiting && (!isGone || [...waiting].some(({ call }) => call.wakesOnDelete))) yield keyId;
    }
  }

  #tryServe(waiter: Waiter, context: ExecutionContext): CommandResult | undefined {
    if (!canBeServed(waiter)) return undefined;
    const outcome = waiter.call.tryServe(contextIn(context, waiter.call.session.database));
    waiter.isServed = outcome !== undefined;
    return outcome;
  }

  /** Tries the clients that wait for this key, once the replies of this turn were sent. */
  #scheduleRetry(keyId: string): void {
    if (this.#keysToRetry.size === 0)
      setImmediate(() => {
        const changed = this.#keysToRetry;
        this.#keysToRetry = new Set();
        for (const key of changed) void this.#retry(key);
      });
    this.#keysToRetry.add(keyId);
  }

  #followSchedule(waiter: Waiter): void {
    const { schedule, session } = waiter.call;
    if (!schedule || waiter.isDone) return;
    const retry = async (): Promise<void> => {
      if (!session.server.pause.isOn) await this.#retry(waiter.keyIds[0] as string, [waiter]);
      this.#followSchedule(waiter);
    };
    waiter.retryTimer = setTimeout(() => void retry(), schedule.retryInMs).unref();
  }

  async #retry(keyId: string, waiters = [...(this.#byKey.get(keyId) ?? [])]): Promise<void> {
    const exhaustedTypes = new Set<string | undefined>();
    for (const waiter of waiters) {
      // Another changed key may have caused an attempt already.
      while (waiter.attempt) await waiter.attempt;
      const { awaitedType, timeoutReply, session } = waiter.call;
      if (waiter.isDone || waiter.isServed || (awaitedType !== undefined && exhaustedTypes.has(awaitedType))) continue;
      const plan = (_: unknown, __: unknown, context: ExecutionContext): CommandResult =>
        this.#tryServe(waiter, context) ?? { reply: timeoutReply, operations: [] };
      waiter.attempt = runPlanned(plan, session, []);
      const reply = await waiter.attempt;
      waiter.attempt = undefined;
      // While a slow script runs, the client goes on waiting.
      const isBusy = reply instanceof ReplyError && reply.message.startsWith("BUSY ");
      if (reply !== timeoutReply && !isBusy) this.#finish(waiter, reply);
      // The client was served in another client's batch, which will send the reply.
      else if (waiter.isServed) continue;
      else if (waiter.endReply !== undefined) this.#finish(waiter, waiter.endReply);
      else if (isBusy) {
        this.#scheduleRetry(keyId);
        return;
      } else if (canBeServed(waiter)) exhaustedTypes.add(awaitedType);
    }
  }

  #end(waiter: Waiter, reply: Reply): void {
    if (waiter.attempt || waiter.isServed) waiter.endReply ??= reply;
    else this.#finish(waiter, reply);
  }

  #finish(waiter: Waiter, reply: Reply): void {
    if (waiter.isDone) return;
    waiter.isDone = true;
    this.#bySession.delete(waiter.call.session);
    for (const keyId of waiter.keyIds) {
      const waiting = this.#byKey.get(keyId);
      waiting?.delete(waiter);
      if (waiting?.size === 0) this.#byKey.delete(keyId);
    }
    waiter.done(reply);
  }
}

const canBeServed = ({ isDone, isServed, endReply, call }: Waiter): boolean =>
  !isDone && !isServed && endReply === undefined && !call.session.hasLeft;

const NOTHING: CommandResult = { reply: null, operations: [] };
