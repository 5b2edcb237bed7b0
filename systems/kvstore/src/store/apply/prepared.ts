/**
 * The precomputed ("prepared") result of a slow log entry. The entry runs on a worker thread (server/writes/), on a
 * throwaway overlay of the data, and applying it then only adopts the changed rows. Until then the store is untouched,
 * so reads go on and see the state before the entry.
 *
 * This is only an optimization. The same code makes the same rows from the same data, so a member that applies the
 * entry unprepared, or is of an earlier version, has the same result.
 *
 * Commands that yield would need no thread, but short ones would pay for that, and reads would see half of a write. Nor
 * can a large command be logged as several small ones: a collection's rows depend on how it was filled, and WATCH
 * compares digests of rows between members.
 */

import { EMPTY } from "../../buffers.ts";
import type { Reply } from "../../reply.ts";
import { ByteReader, sizedLength, writeSized } from "../encoding/bytes.ts";
import {
  type DecodedOperation,
  decodeOperation,
  encodeOperation,
  type Operation,
  startsWith,
} from "../encoding/entry.ts";
import { FIELD_TIMES_BYTES, MAX_HEADER_BYTES } from "../encoding/value.ts";
import type { ChangeListener, CurrentOperation } from "../keyspace.ts";
import type { TableSet } from "../lmdb/lmdb-file.ts";
import type { KeyspaceChanges } from "../memtable/overlay.ts";
import { OPERATIONS, operation } from "./operations.ts";

/** Marks a slow ("long") entry as its first operation: a DEL of no keys, which does nothing and no client can send. */
export const LONG_MARK: Operation = operation("remove");

const MARK_BYTES = encodeOperation(LONG_MARK);

export const isLongEntry = (command: Uint8Array): boolean => startsWith(command, MARK_BYTES);

/** The in-memory state that a worker thread needs, in addition to the LMDB file, to see the current data. */
export interface BaseState {
  /** The store's `version` at that moment. */
  readonly version: number;
  readonly live: TableSet;
  readonly timeMs: number;
  readonly tellsNew: boolean;
  /** Copies of the changes that may not be in LMDB, the oldest first. It does no harm if they are there by now. */
  readonly generations: readonly Pick<KeyspaceChanges, "rows" | "parts">[];
}

export interface PreparedEntry extends Pick<BaseState, "version" | "timeMs" | "tellsNew"> {
  readonly command: Uint8Array;
  readonly changes: KeyspaceChanges;
  /** The chunks of a `NotificationBuffer`. */
  readonly notifications: readonly Uint8Array[];
  readonly replies: readonly Reply[];
}

/** Whether the result was computed for this command, and from the store's present data. */
export const isResultOf = (
  result: Pick<PreparedEntry, "command" | "version" | "tellsNew">,
  command: Uint8Array,
  store: Pick<BaseState, "version" | "tellsNew">,
): boolean =>
  result.version === store.version &&
  result.tellsNew === store.tellsNew &&
  Buffer.compare(result.command, command) === 0;

const [OPERATION, ALL, REMOVED, CHANGED, NEW, DATABASE] = [0, 1, 2, 3, 4, 5];
const CHUNK_BYTES = 256 * 1024;
/** Enough of a value to tell its expiry and its type. */
const NOTIFIED_BYTES = MAX_HEADER_BYTES + FIELD_TIMES_BYTES + 1;

/**
 * Records the calls of `onChange` on the worker thread, to replay them once the entry is applied. They are packed into
 * buffers, since the main thread would need a second to receive a million objects. Each record is a kind and two
 * length-prefixed fields. OPERATION: event name, encoded operation. DATABASE: its number, if any. Other kinds: the key,
 * the start of its value.
 */
export class NotificationBuffer {
  readonly #chunks: Buffer<ArrayBuffer>[] = [];
  #chunk = EMPTY;
  #at = 0;
  #operation: CurrentOperation | undefined;
  #database: number | undefined;

  readonly add: ChangeListener = (key, stored, operation, isNew, database) => {
    if (database !== this.#database) this.#write(DATABASE, database === undefined ? EMPTY : Buffer.of(database));
    this.#database = database;
    if (operation && operation !== this.#operation) {
      // Only the events of collections depend on the arguments.
      const args = operation.code === OPERATIONS.edit.code ? operation.args : [];
      this.#write(OPERATION, Buffer.from(operation.event ?? ""), encodeOperation({ code: operation.code, args }));
      this.#operation = operation;
    }
    const kind = !key ? ALL : !stored ? REMOVED : isNew ? NEW : CHANGED;
    this.#write(
      kind,
      key ?? EMPTY,
      stored && stored.length > NOTIFIED_BYTES ? stored.subarray(0, NOTIFIED_BYTES) : stored,
    );
  };

  /** Each chunk has a buffer of its own. */
  take(): readonly Buffer<ArrayBuffer>[] {
    return this.#at === 0 ? this.#chunks : [...this.#chunks, this.#chunk.subarray(0, this.#at)];
  }

  #write(kind: number, first: Uint8Array, second: Uint8Array = EMPTY): void {
    const length = 1 + sizedLength(first) + sizedLength(second);
    if (this.#at + length > this.#chunk.length) {
      if (this.#at > 0) this.#chunks.push(this.#chunk.subarray(0, this.#at));
      this.#chunk = Buffer.alloc(Math.max(CHUNK_BYTES, length));
      this.#at = 0;
    }
    this.#chunk[this.#at] = kind;
    this.#at = writeSized(this.#chunk, second, writeSized(this.#chunk, first, this.#at + 1));
  }
}

/** Calls the listener as applying the entry would have, but with only the start of each value. */
export function replayNotifications(notifications: readonly Uint8Array[], listener: ChangeListener): void {
  let operation: CurrentOperation | undefined;
  let database: number | undefined;
  for (const chunk of notifications) {
    for (const reader = new ByteReader(chunk); !reader.atEnd;) {
      const kind = reader.byte();
      const first = reader.sized();
      const length = reader.varint();
      const second = length === 0 ? undefined : reader.bytes(length);
      if (kind === OPERATION) operation = currentOperationOf(second as Buffer, String(first));
      else if (kind === DATABASE) database = first[0];
      else listener(kind === ALL ? undefined : first, second, operation, kind === NEW, database);
    }
  }
}

/** Decodes the arguments lazily: there may be a million, and few listeners need them. */
function currentOperationOf(encoded: Buffer, event: string): CurrentOperation {
  let decoded: DecodedOperation | undefined;
  return {
    code: encoded[0] as number,
    ...(event !== "" && { event }),
    get args() {
      decoded ??= decodeOperation(encoded);
      return decoded.args;
    },
  };
}
