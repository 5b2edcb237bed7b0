/**
 * CLIENT TRACKING, for client-side caching: sends invalidation messages when keys change. The server remembers who has
 * read which key or, with BCAST, which prefixes a client subscribes to. Invalidating a key clears its readers.
 *
 * Messages are sent at the end of the event loop's turn, so that a client first gets the reply to its own change. When
 * a member stops being the primary, its clients are disconnected, which tells them that everything they cached may be
 * outdated.
 */

import { fromLatin1 } from "../../buffers.ts";
import { PushMessage, type Reply } from "../../reply.ts";
import type { Args } from "../command.ts";
import { keysOf } from "../keys-of.ts";
import type { RuntimeConfig } from "../runtime-config.ts";
import type { Call, OnReplies } from "./call.ts";
import { isSubscribed } from "./channels.ts";
import type { Command } from "./command.ts";
import type { Session } from "./session.ts";

export interface TrackingMode {
  /** The client that receives the messages instead (REDIRECT). */
  readonly target: Session | undefined;
  /** With BCAST: changes to all keys with these prefixes are reported. Undefined: only to keys that were read. */
  readonly prefixes: ReadonlySet<string> | undefined;
  /** `in`: only reads after CLIENT CACHING YES are tracked. `out`: reads after CLIENT CACHING NO are not tracked. */
  readonly opt: "in" | "out" | undefined;
  /** Whether the client is not told of its own changes (NOLOOP). */
  readonly isNoLoop: boolean;
  /** Whether CLIENT CACHING was called for the next command. */
  isCachingSet: boolean;
  /** Whether the client that should receive the messages is gone. */
  isBroken: boolean;
}

const CHANNEL = "__redis__:invalidate";

export class Tracking {
  readonly #config: RuntimeConfig;
  readonly #clients = new Map<number, Session>();
  /** For each key, the ids of the clients that have read it. Usually that is only one. */
  readonly #readers = new Map<string, number | Set<number>>();
  #readerCount = 0;
  /** Messages for the end of the turn: a client and a key that it has read, or null for all keys. */
  #pending: (readonly [Session, string | null])[] = [];
  /** With BCAST: the changed keys to report to each client at the end of the turn. */
  readonly #broadcastKeys = new Map<Session, Set<string>>();
  #isScheduled = false;

  constructor(config: RuntimeConfig) {
    this.#config = config;
  }

  get isOn(): boolean {
    return this.#clients.size > 0;
  }

  get clients(): number {
    return this.#clients.size;
  }

  get keys(): number {
    return this.#readers.size;
  }

  /** The number of tracked keys, each counted once for every client that has read it. */
  get items(): number {
    return this.#readerCount;
  }

  get prefixes(): number {
    return new Set([...this.#clients.values()].flatMap(({ client }) => [...(client.tracking?.prefixes ?? [])])).size;
  }

  start(session: Session, mode: TrackingMode): void {
    session.client.tracking = mode;
    this.#clients.set(session.id, session);
  }

  /** The client's entries in `#readers` are removed lazily, when their keys change. */
  stop(session: Session): void {
    session.client.tracking = undefined;
    this.#clients.delete(session.id);
    this.#broadcastKeys.delete(session);
    if (this.isOn) return;
    this.#readers.clear();
    this.#readerCount = 0;
  }

  /** Records the keys that these commands have read. Call this at once, before anything else can happen. */
  readAll(session: Session, calls: readonly Call[]): void {
    for (const call of calls) if (call.kind === "read") this.read(session, call.command, call.args);
  }

  read(session: Session, command: Pick<Command, "name" | "keys" | "keysIn">, args: Args): void {
    this.readInScript(session, command, args);
    this.#clearCachingFlag(session, command);
  }

  /** Like `read`, but a preceding CLIENT CACHING stays in effect for the rest of the script. */
  readInScript(session: Session, command: Pick<Command, "keys" | "keysIn">, args: Args): void {
    const mode = session.client.tracking;
    if (!mode || mode.prefixes) return;
    const isTracked = mode.opt === undefined || (mode.opt === "in") === mode.isCachingSet;
    if (isTracked) for (const key of keysOf(command, args)) this.#addReader(session.id, key.toString("latin1"));
    this.trim();
  }

  /** For a read in a transaction whose reply waits for the log. No invalidation may come before that reply. */
  readBeforeCommit(session: Session, command: Pick<Command, "keys" | "keysIn">, args: Args): void {
    if (!session.client.tracking) return;
    session.holdPushes();
    this.readInScript(session, command, args);
  }

  /** Call this before each group of pipelined calls. Returns a callback to use in place of `done`. */
  before(session: Session, calls: readonly Call[], done: OnReplies): OnReplies {
    if (!session.client.tracking) return done;
    // Invalidations caused by the client's previous commands are sent between the replies.
    this.#notifyPending(session);
    if (session.client.tracking.opt === undefined) return done;
    return (replies) => {
      for (const call of calls) if (call.kind !== "reply") this.#clearCachingFlag(session, call.command);
      done(replies);
    };
  }

  /** CLIENT CACHING only applies to one command, or to one transaction. */
  #clearCachingFlag({ client: { tracking }, transaction }: Session, { name }: Pick<Command, "name">): void {
    if (transaction.isOpen || transaction.isExecuting) return;
    if (tracking?.isCachingSet && name !== "client") tracking.isCachingSet = false;
  }

  /** `author` is the session that made the change, if it is connected here. */
  changed(key: Uint8Array, author: object | undefined): void {
    const id = (key as Buffer).toString("latin1");
    this.#notifyReaders(id, author);
    for (const session of this.#clients.values()) {
      const { prefixes, isNoLoop } = session.client.tracking ?? {};
      if (!prefixes || (isNoLoop && session === author)) continue;
      if (![...prefixes].some((prefix) => id.startsWith(prefix))) continue;
      const keys = this.#broadcastKeys.get(session);
      if (keys) keys.add(id);
      else this.#broadcastKeys.set(session, new Set([id]));
      this.#schedule();
    }
  }

  /** Call this when all keys were removed or replaced. */
  changedAll(): void {
    this.#readers.clear();
    this.#readerCount = 0;
    this.#broadcastKeys.clear();
    this.#pending = [...this.#clients.values()].map((session) => [session, null]);
    if (this.isOn) this.#schedule();
  }

  #addReader(client: number, key: string): void {
    const readers = this.#readers.get(key);
    if (readers === client || (readers instanceof Set && readers.has(client))) return;
    this.#readerCount++;
    if (readers === undefined) this.#readers.set(key, client);
    else if (typeof readers === "number") this.#readers.set(key, new Set([readers, client]));
    else {
      readers.add(client);
      // The set still has the ids of clients that are gone.
      if (readers.size > 2 * this.#clients.size) this.#dropDisconnected(readers);
    }
  }

  #dropDisconnected(readers: Set<number>): void {
    for (const id of readers) if (!this.#clients.has(id) && readers.delete(id)) this.#readerCount--;
  }

  /** Evicts tracked keys beyond `tracking-table-max-keys`, and sends invalidations for them. */
  trim(): void {
    const limit = this.#config.maxTrackedKeys;
    if (limit === 0 || this.#readers.size <= limit) return;
    for (const key of this.#readers.keys()) {
      if (this.#readers.size <= limit) return;
      this.#notifyReaders(key, undefined);
    }
  }

  #notifyReaders(key: string, author: object | undefined): void {
    const readers = this.#readers.get(key);
    if (readers === undefined) return;
    const ids = readers instanceof Set ? readers : [readers];
    this.#readers.delete(key);
    for (const id of ids) {
      this.#readerCount--;
      const session = this.#clients.get(id);
      const mode = session?.client.tracking;
      if (!session || !mode || mode.prefixes) continue;
      if (mode.isNoLoop && session === author) {
        // The client may keep the value that it wrote, but must hear of the next change.
        this.#addReader(id, key);
        continue;
      }
      this.#pending.push([session, key]);
      this.#schedule();
    }
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => this.#notifyAll());
  }

  #notifyAll(): void {
    this.#isScheduled = false;
    this.#notifyPending();
    for (const [session, keys] of this.#broadcastKeys)
      for (const prefix of [...(session.client.tracking?.prefixes ?? [])].sort()) {
        const matchingKeys = [...keys].filter((key) => key.startsWith(prefix));
        if (matchingKeys.length > 0) this.#notify(session, matchingKeys.sort().map(fromLatin1));
      }
    this.#broadcastKeys.clear();
  }

  #notifyPending(onlySession?: Session): void {
    if (this.#pending.length === 0) return;
    const due = this.#pending.filter(([session]) => !onlySession || session === onlySession);
    this.#pending = onlySession ? this.#pending.filter(([session]) => session !== onlySession) : [];
    for (const [session, key] of due) this.#notify(session, key === null ? null : [fromLatin1(key)]);
  }

  #notify(session: Session, keys: Reply): void {
    const mode = session.client.tracking;
    if (!mode) return;
    const { target = session } = mode;
    if (target.isClosed) {
      mode.isBroken = true;
      if (session.respVersion === 3) session.push(new PushMessage(["tracking-redir-broken", target.id]));
    } else if (target.respVersion === 3) target.push(new PushMessage(["invalidate", keys]));
    else if (target !== session && isSubscribed(target)) target.push(new PushMessage(["message", CHANNEL, keys]));
  }
}
