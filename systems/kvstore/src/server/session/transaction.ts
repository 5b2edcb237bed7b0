/** The MULTI and WATCH state of a session. */
import { EMPTY } from "../../buffers.ts";
import type { ReplyError } from "../../reply.ts";
import { ARGUMENT_BYTES } from "../../resp/limits.ts";
import type { User } from "../acl/user.ts";
import { keyIdOf } from "../key-id.ts";
import type { Watch, Watchers } from "../watchers.ts";
import type { Command } from "./command.ts";

export interface QueuedCommand {
  readonly command: Command;
  readonly args: readonly Buffer[];
  /** As the client has written it. */
  readonly name?: string;
}

export type WatchedKey = readonly [key: Buffer, digest: Buffer, database: number];

/**
 * This and the next are more than one log entry can take.
 * @limit kvstore: commands in one transaction | EXEC answers `EXECABORT`
 */
const MAX_QUEUED = 65_536;
/**
 * @limit kvstore: the total size of a transaction's commands. The transaction's writes are limited to about twice
 * `MAX_VALUE_MIB` | EXEC is refused
 */
const MAX_QUEUED_BYTES = 128 * 1024 * 1024;
/** @limit kvstore: keys that one client watches | WATCH is refused */
const MAX_WATCHED = 65_536;

/** Copies a small argument, so that it does not keep the whole received chunk in memory. */
const detached = (arg: Buffer): Buffer => (arg.length * 2 < arg.buffer.byteLength ? Buffer.from(arg) : arg);

export class Transaction {
  /** Whether EXEC is under way. */
  isExecuting = false;
  /** Why this member refused one of EXEC's writes, as on a full disk. None of the others may be logged then. */
  refusal: ReplyError | undefined;
  /** The rules of the client's user at MULTI, unless it is `default`. */
  user: User | undefined;
  #isOpen = false;
  #isAborted = false;
  #queued: QueuedCommand[] = [];
  #sizeBytes = 0;
  #watched = new Map<string, WatchedKey>();
  #watchedBytes = 0;
  readonly #watch: Watch = { hasChanged: false };
  readonly #watchers: Watchers;

  constructor(watchers: Watchers) {
    this.#watchers = watchers;
  }

  /** Whether a write has changed a watched key, even if the key has its old value again. */
  get hasChanged(): boolean {
    return this.#watch.hasChanged;
  }

  /** Call this after a dry run of this transaction that found the watched keys unchanged, and may have written them. */
  ignoreOwnChanges(): void {
    this.#watch.hasChanged = false;
  }

  /** Makes the EXEC that is under way, if any, fail as a whole if there is a `refusal`. Returns its argument. */
  failOn(refusal: ReplyError | undefined): ReplyError | undefined {
    if (this.isExecuting) this.refusal ??= refusal;
    return refusal;
  }

  /** Whether MULTI was called, but not yet EXEC or DISCARD. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Whether a command of the transaction was refused, so that EXEC must fail. */
  get isAborted(): boolean {
    return this.#isAborted;
  }

  get queued(): readonly QueuedCommand[] {
    return this.#queued;
  }

  /** The watched keys with their digests at WATCH, which reveal expiry, FLUSHDB, FLUSHALL and restores. */
  get watched(): readonly WatchedKey[] {
    return [...this.#watched.values()];
  }

  /** The size of the replies since MULTI. They tell a client nothing, so they can share a packet with that of EXEC. */
  get receiptBytes(): number {
    return this.#isOpen ? "+OK\r\n".length + this.#queued.length * "+QUEUED\r\n".length : 0;
  }

  get watchedCount(): number {
    return this.#watched.size;
  }

  open(): void {
    this.#isOpen = true;
  }

  queue({ command, args, name }: Required<QueuedCommand>): void {
    if (this.#isAborted) return;
    this.#sizeBytes += args.reduce((size, arg) => size + arg.length + ARGUMENT_BYTES, ARGUMENT_BYTES);
    if (this.#queued.length >= MAX_QUEUED || this.#sizeBytes > MAX_QUEUED_BYTES) this.abort();
    else this.#queued.push({ command, args: args.map(detached), name });
  }

  /** The approximate memory that queued commands and watched keys take. */
  get sizeBytes(): number {
    return this.#sizeBytes + this.#watchedBytes;
  }

  abort(): void {
    if (!this.#isOpen) return;
    this.#isAborted = true;
    // The queued commands will never run, so drop them now.
    this.#queued = [];
    this.#sizeBytes = 0;
  }

  /** If a key is watched twice, the first digest counts. Returns false when too many keys are watched. */
  watch(key: Buffer, digest: Buffer, database: number): boolean {
    const id = keyIdOf(database, key);
    if (this.#watched.has(id)) return true;
    if (this.#watched.size >= MAX_WATCHED) return false;
    this.#watched.set(id, [detached(key), digest, database]);
    this.#watchedBytes += 2 * key.length + 4 * ARGUMENT_BYTES;
    this.#watchers.add(id, this.#watch);
    return true;
  }

  /** For keys that were watched at a former primary. A change may have gone unseen since, so EXEC must fail. */
  watchLostKeys(): void {
    this.watch(EMPTY, EMPTY, 0);
    this.#watch.hasChanged = true;
  }

  unwatch(): void {
    this.#watchers.remove(this.#watched.keys(), this.#watch);
    this.#watched.clear();
    this.#watchedBytes = 0;
    this.#watch.hasChanged = false;
  }

  end(): void {
    this.close();
    this.unwatch();
  }

  /** Ends MULTI. The keys stay watched. */
  close(): void {
    this.user = undefined;
    this.#isOpen = false;
    this.#isAborted = false;
    this.#queued = [];
    this.#sizeBytes = 0;
  }
}
