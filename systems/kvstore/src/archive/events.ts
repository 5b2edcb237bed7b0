/** Finds the entries that an operator may want to go back before. It sees commands, not what they did. */
import type { LogEntry, LogEvent } from "@coracle/backup/archive";
import { KvStoreError } from "../errors.ts";
import { PROBE_KEY } from "../server/restore-gate.ts";
import { OPERATIONS } from "../store/apply/operations.ts";
import { RESTORE_OPERATIONS } from "../store/apply/staged-restore.ts";
import { type DecodedOperation, decodeEntry, decodeOperation, hasOperation } from "../store/encoding/entry.ts";

const { clear, edit, reap, remove, rewind, slots, swap, take, transaction } = OPERATIONS;
const { add, addParts, begin, drop, extend, extendPart, finish, perform, resume, suspend } = RESTORE_OPERATIONS;

const codeTest = (...rows: readonly { readonly code: number }[]): ((code: number) => boolean) => {
  const codes = new Set(rows.map(({ code }) => code));
  return (code) => codes.has(code);
};
const mayDestroy = codeTest(clear, edit, finish, remove, swap, take, transaction);
const isHousekeeping = codeTest(reap, rewind, slots);
const isStaging = codeTest(add, addParts, begin, drop, extend, extendPart, perform, resume, suspend);

/** A burst deletes at least `MIN_BURST_KEYS` within `BURST_MS`, and `BURST_FACTOR` times as many as just before. */
const MIN_BURST_KEYS = 1000;
const BURST_MS = 10_000;
const BURST_FACTOR = 5;
const BUCKET_MS = 1000;

/** The deletions of one second, from the first entry that had any. */
interface Bucket {
  readonly index: number;
  readonly timeMs: number;
  keys: number;
}

/** A restore writes nothing until it finishes. So an empty store whose restore was interrupted has never held data. */
export const isWrite = ({ data }: LogEntry): boolean =>
  hasOperation(data, (code) => !isHousekeeping(code) && !isStaging(code)) && !isRestoreProbe(data);

function isRestoreProbe(entry: Uint8Array): boolean {
  if (hasOperation(entry, (code) => code !== remove.code)) return false;
  const keys = operationsIn(entry).flatMap(({ args }) => args);
  return keys.length === 1 && String(keys[0]) === PROBE_KEY;
}

/** Give it one shard's entries in order. */
export class EventFinder {
  #buckets: Bucket[] = [];
  #lastBurstMs = Number.NEGATIVE_INFINITY;
  #lastNamed: LogEvent | undefined;

  /** A burst's event names the entry at which it began, which an earlier call may have had. */
  find(entries: readonly LogEntry[]): readonly LogEvent[] {
    return entries.flatMap((entry) => {
      if (!hasOperation(entry.data, mayDestroy)) return [];
      const operations = operationsIn(entry.data);
      const keys = operations.reduce((sum, operation) => sum + keysDeletedBy(operation), 0);
      return [...this.#named(entry, operations), ...(keys > 0 ? this.#burst(entry, keys) : [])];
    });
  }

  /** A client that flushes in a loop makes one event a second. */
  #named({ index, timeMs }: LogEntry, operations: readonly DecodedOperation[]): readonly LogEvent[] {
    const text = [...new Set(operations.flatMap((operation) => nameOf(operation) ?? []))].join(", ");
    if (text === "" || (text === this.#lastNamed?.text && timeMs - this.#lastNamed.timeMs < BUCKET_MS)) return [];
    this.#lastNamed = { index, timeMs, text, ...(text === "restore" && { isRestore: true }) };
    return [this.#lastNamed];
  }

  #burst({ index, timeMs }: LogEntry, keys: number): readonly LogEvent[] {
    this.#buckets = this.#buckets.filter((bucket) => Math.abs(timeMs - bucket.timeMs) < 2 * BURST_MS);
    const last = this.#buckets.at(-1);
    if (last && timeMs - last.timeMs < BUCKET_MS) last.keys += keys;
    else this.#buckets.push({ index, timeMs, keys });
    if (Math.abs(timeMs - this.#lastBurstMs) < 2 * BURST_MS) return [];
    const recent = this.#buckets.filter((bucket) => timeMs - bucket.timeMs < BURST_MS);
    const usual = keysIn(this.#buckets) - keysIn(recent);
    if (keysIn(recent) < Math.max(MIN_BURST_KEYS, BURST_FACTOR * usual)) return [];
    this.#lastBurstMs = timeMs;
    const first = recent.find((bucket) => bucket.keys > (2 * usual * BUCKET_MS) / BURST_MS) ?? { index, timeMs };
    const text = `deletion of ${keysIn(recent).toLocaleString("en-US")} or more keys`;
    return [{ index: first.index, timeMs: first.timeMs, text }];
  }
}

const keysIn = (buckets: readonly Bucket[]): number => buckets.reduce((sum, { keys }) => sum + keys, 0);

/** Scripts are logged as their effects, and MULTI as one operation that holds the others. */
function operationsIn(entry: Uint8Array): readonly DecodedOperation[] {
  const flatten = (operation: DecodedOperation): readonly DecodedOperation[] =>
    operation.code === transaction.code ? operation.args.map(decodeOperation).flatMap(flatten) : [operation];
  try {
    return decodeEntry(entry).operations.flatMap(flatten);
  } catch (error) {
    // An entry of a newer version must be archived all the same.
    if (error instanceof KvStoreError) return [];
    throw error;
  }
}

function nameOf({ code, args }: DecodedOperation): string | undefined {
  if (code === clear.code) return args.length > 0 ? "FLUSHDB" : "FLUSHALL";
  if (code === edit.code && String(args[0]) === "clear-keys") return args.length > 1 ? "FLUSHDB" : "FLUSHALL";
  if (code === swap.code) return "SWAPDB";
  return code === finish.code ? "restore" : undefined;
}

const keysDeletedBy = ({ code, args }: DecodedOperation): number =>
  code === remove.code || code === take.code ? args.length : 0;
