/**
 * What a dry run (dry-run.ts) has done, so that the primary need not run the operations again when their entry is
 * committed. It then copies the changed rows, and repeats the calls of the listener.
 *
 * As with a prepared entry (prepared.ts), the same code makes the same rows from the same data. So this holds only if
 * the entry has exactly the operations that ran, and nothing was applied in between. Otherwise it is applied as usual.
 */

import type { Reply } from "../../reply.ts";
import type { Operation } from "../encoding/entry.ts";
import type { ChangeListener } from "../keyspace.ts";
import type { LayeredKeyspace } from "../keyspaces/layered-keyspace.ts";
import { OPERATIONS } from "./operations.ts";
import type { PreparedEntry } from "./prepared.ts";

/** Larger changes are not kept in memory until the commit. Their entry may also have to be spilled (applier.ts). */
const MAX_CHANGED_BYTES = 4 * 1024 * 1024;

/** These also change what the keyspace keeps beside its rows. */
const hasEffectBesideRows = ({ code }: Operation): boolean =>
  code === OPERATIONS.reap.code || code === OPERATIONS.rewind.code || code === OPERATIONS.slots.code;

type RecordedKeyspace = Pick<LayeredKeyspace, "timeMs" | "tellsNew" | "changedBytes" | "commitTo">;

interface Notification {
  operationIndex: number;
  readonly change: Parameters<ChangeListener>;
}

export interface RecordedEntry extends Pick<PreparedEntry, "command" | "version" | "tellsNew" | "replies"> {
  readonly space: RecordedKeyspace;
  readonly notifications: readonly Notification[];
}

export class DryRunRecord {
  readonly #space: RecordedKeyspace;
  readonly #version: number;
  readonly #operations: Operation[] = [];
  /** An operation that has thrown has no reply. */
  readonly #replies: Reply[] = [];
  readonly #notifications: Notification[] = [];
  /** The size of all values in notifications. Unlike the overlay, they keep each version of a key in memory. */
  #storedBytes = 0;
  #isAbandoned = false;

  /** `version` is the store's when the dry run begins. */
  constructor(space: RecordedKeyspace, version: number) {
    this.#space = space;
    this.#version = version;
  }

  started(operation: Operation): void {
    if (!this.#isAbandoned) this.#operations.push(operation);
  }

  changed(change: Parameters<ChangeListener>): void {
    const [key, stored] = change;
    this.#storedBytes += stored?.length ?? 0;
    // Without a key, a database was flushed or swapped. Listeners must see the data as it was at that moment.
    if (!key || this.#storedBytes > MAX_CHANGED_BYTES) this.#isAbandoned = true;
    if (!this.#isAbandoned) this.#notifications.push({ operationIndex: this.#replies.length, change });
  }

  finished(reply: Reply): void {
    if (!this.#isAbandoned) this.#replies.push(reply);
  }

  /** Runs a transaction, and records it in place of the operations inside it. */
  join(transaction: Operation, run: () => Reply): void {
    const [index, notified] = [this.#replies.length, this.#notifications.length];
    if (this.#operations.length !== index) this.#isAbandoned = true;
    const reply = run();
    const inner = this.#operations.splice(index, Number.POSITIVE_INFINITY, transaction);
    const replies = this.#replies.splice(index, Number.POSITIVE_INFINITY, reply);
    // A read may use more than the rows, as SCAN uses its cursors.
    const isUnfit = (each: Operation) => hasEffectBesideRows(each) || each.code === OPERATIONS.query.code;
    if (inner.length !== replies.length || inner.some(isUnfit)) this.#isAbandoned = true;
    for (const notification of this.#notifications.slice(notified)) notification.operationIndex = index;
  }

  /** The result of `command`, which encodes these operations. Undefined if it has to be applied as usual. */
  entryFor(command: Uint8Array, operations: readonly Operation[]): RecordedEntry | undefined {
    const space = this.#space;
    if (!this.isUsable || !this.#hasRunExactly(operations)) return undefined;
    const { tellsNew } = space;
    return {
      command,
      space,
      tellsNew,
      version: this.#version,
      replies: this.#replies,
      notifications: this.#notifications,
    };
  }

  /** If not, drop the record, so that the overlay can be collected. */
  get isUsable(): boolean {
    return !this.#isAbandoned && this.#space.changedBytes <= MAX_CHANGED_BYTES;
  }

  #hasRunExactly(operations: readonly Operation[]): boolean {
    return (
      this.#operations.length === operations.length &&
      this.#replies.length === operations.length &&
      operations.every((operation, index) => operation === this.#operations[index] && !hasEffectBesideRows(operation))
    );
  }
}
