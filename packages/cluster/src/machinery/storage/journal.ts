/** The interface between the object store and its write-ahead log. */
import type { StoredObject } from "../types.ts";

/** One change as it is logged. For a deletion, the object is its last state with the version of the deletion. */
export interface JournalRecord {
  readonly operation: "put" | "drop";
  /** The resource's key, such as `deployments.apps`. */
  readonly resource: string;
  readonly object: StoredObject;
  /** The object's JSON. */
  readonly json: Buffer;
  /** How much larger the change makes a snapshot of the state; negative if the state shrinks. */
  readonly growthBytes: number;
}

/** Makes changes durable. */
export interface Journal {
  /** Throws InsufficientStorage if there is no room for a change that makes the state larger by this many bytes. */
  check(growthBytes: number): void;
  /**
   * Queues the record synchronously, so records keep the order of the calls. Resolves when the record and all before it
   * are durable. Rejects with InsufficientStorage if it waited too long for room; the storage's `rollBack` is called
   * before that. After any other failure it always rejects, with InternalError.
   */
  append(record: JournalRecord): Promise<void>;
  close(): Promise<void>;
}
