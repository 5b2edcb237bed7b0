/**
 * Decides what a scanner copies next. Pure.
 *
 * Some writes send no notification: FLUSHDB, FLUSHALL and SWAPDB (db.c), those of FUNCTION, and a consumer's reads,
 * acknowledgements and claims (t_stream.c). They show in the counts of INFO commandstats, though without their keys.
 */

import { callsIn } from "../../redis/queries.ts";
import type { KeyId } from "../key-id.ts";
import type { Info } from "../source-info.ts";
import { commandsOfEvent, eventClassOf, isWriteHere } from "../write-commands.ts";

const DATABASE_COMMANDS = ["flushdb", "flushall", "swapdb"];
const GROUP_COMMANDS = ["xreadgroup", "xack", "xackdel", "xdelex", "xnack", "xclaim", "xautoclaim"];
const WITHOUT_EVENTS = [...DATABASE_COMMANDS, ...GROUP_COMMANDS];

/** Beyond this, changes are left to the next scan. */
const MAX_BYTES = 64 * 1024 * 1024;
const ENTRY_BYTES = 100;
const MAX_EVENTS = 1000;
const MAX_STREAMS = 10_000;
const DELAY_PER_STREAM_MS = 10;
/** A large key or a scan is repeated only after so many times as long as it took. */
const BACKOFF_FACTOR = 5;
const MIN_BACKOFF_MS = 1000;

export class Changes {
  /** Why all keys must be scanned again. It continues "because". */
  scanReason: string | undefined;
  /** Whether the source may have changed, and has never sent a notification. */
  isSilent = false;
  /** Whether it has sent one. */
  hasHeard = false;
  /** Whether it counts its commands. Otherwise nothing shows which notifications are missing. */
  hasCounts = false;
  readonly #heardEvents = new Set<string>();
  /** A command that the source has run, for each class of events. */
  readonly #ranByClass = new Map<string, string>();
  readonly #keys = new Set<KeyId>();
  readonly #streamsWithGroups = new Set<KeyId>();
  readonly #notBefore = new Map<KeyId, number>();
  #sizeBytes = 0;
  #info: Info | undefined;

  get size(): number {
    return this.#keys.size;
  }

  /** Write commands that the source has run, although no event of their class has ever arrived. */
  get unheard(): string[] {
    const heard = new Set([...this.#heardEvents].flatMap(commandsOfEvent).map(eventClassOf));
    return [...this.#ranByClass].flatMap(([letter, name]) => (heard.has(letter) ? [] : [name.toUpperCase()]));
  }

  hear(event: string): void {
    [this.hasHeard, this.isSilent] = [true, false];
    if (this.#heardEvents.size < MAX_EVENTS) this.#heardEvents.add(event);
  }

  add(id: KeyId): void {
    if (this.#keys.has(id)) return;
    if (this.#sizeBytes >= MAX_BYTES) this.scanReason ??= "keys changed faster than they were copied";
    else {
      this.#keys.add(id);
      this.#sizeBytes += ENTRY_BYTES + id.length;
    }
  }

  /** Call this once the notifications that were sent before the INFO have arrived. */
  observe(info: Info, now: number): void {
    const before = this.#info ?? info;
    this.#info = info;
    const hasRun = (name: string): boolean => info[`cmdstat_${name}`] !== before[`cmdstat_${name}`];
    const command = DATABASE_COMMANDS.find(hasRun);
    if (command) this.scanReason ??= `it ran ${command.toUpperCase()}`;
    if (GROUP_COMMANDS.some(hasRun)) {
      this.#addStreams(now);
      if (this.#streamsWithGroups.size >= MAX_STREAMS) this.scanReason ??= "it has too many streams with groups";
    }
    const names = [...callsIn(info).keys()];
    this.hasCounts = names.length > 0;
    const [changes, earlier] = [Number(info.rdb_changes_since_last_save), Number(before.rdb_changes_since_last_save)];
    // A write command that changes nothing sends no event either.
    if (changes !== earlier) this.#expectEvents(names.filter(hasRun), changes > earlier || !this.hasCounts);
  }

  #expectEvents(commands: readonly string[], mayHaveChanged: boolean): void {
    const writes = commands.filter((name) => isWriteHere(name) && !WITHOUT_EVENTS.includes(name));
    for (const name of writes) {
      const letter = eventClassOf(name);
      if (letter) this.#ranByClass.set(letter, name);
    }
    const missed = this.unheard.filter((name) => writes.includes(name.toLowerCase())).join(", ");
    if (!this.hasHeard && (mayHaveChanged || missed)) {
      this.isSilent = true;
      this.scanReason ??= "it sends no notifications";
    } else if (missed) this.scanReason ??= `it sends no notifications for ${missed}`;
  }

  setHasGroups(id: KeyId, hasGroups: boolean): void {
    if (!hasGroups) this.#streamsWithGroups.delete(id);
    else if (this.#streamsWithGroups.size < MAX_STREAMS) this.#streamsWithGroups.add(id);
  }

  /** Keeps a large key that changes all the time from taking all of both sides' time. */
  backOff(id: KeyId, now: number, tookMs: number): void {
    this.#notBefore.set(id, afterBackoff(now, tookMs));
  }

  /** Removes those that have waited longest. Read them only afterwards, so that a later write adds its key again. */
  take(count: number, now: number): KeyId[] {
    for (const [id, time] of this.#notBefore) if (time <= now) this.#notBefore.delete(id);
    const taken: KeyId[] = [];
    for (const id of this.#keys) {
      if (this.#notBefore.has(id)) continue;
      this.#keys.delete(id);
      this.#sizeBytes -= ENTRY_BYTES + id.length;
      if (taken.push(id) === count) break;
    }
    return taken;
  }

  takeAll(): KeyId[] {
    return this.take(this.size, Number.POSITIVE_INFINITY);
  }

  /** The more there are, the longer they wait. Otherwise one busy consumer would have all of them copied every second. */
  #addStreams(now: number): void {
    const due = now + DELAY_PER_STREAM_MS * this.#streamsWithGroups.size;
    for (const id of this.#streamsWithGroups) {
      if (this.#keys.has(id)) continue;
      this.add(id);
      this.#notBefore.set(id, Math.max(due, this.#notBefore.get(id) ?? 0));
    }
  }
}

export const afterBackoff = (now: number, tookMs: number): number =>
  now + Math.max(MIN_BACKOFF_MS, BACKOFF_FACTOR * tookMs);
