/**
 * Makes an operation all or nothing (`atomically`, operations.ts). So the code of a command may throw, or return an
 * error, at any point, and need not check everything before its first write.
 *
 * An operation reaches the data only through its keyspace, and all that it can change there is covered:
 * 1. Rows, in the newest memtable of both tables, with their counts and their index of expiries (undo-log.ts).
 * 2. What the keyspace derives from rows. That is dropped, and read again.
 * 3. Listeners. They can't be rolled back, so they hear of the changes only at the commit.
 *
 * A throwaway overlay for each operation would be simpler, but would write every row twice.
 */
import type { ChangeListener, CurrentOperation, KeyspaceSavepoint } from "../keyspace.ts";
import type { LayeredRows } from "../layered-rows.ts";
import { dropCopies } from "../memtable/undo-log.ts";

interface Owner {
  hasCollections: boolean;
  readonly onChange: ChangeListener | undefined;
  /** Drops what was derived from the rows. */
  invalidate(): void;
}

interface Notification {
  readonly key: Uint8Array | undefined;
  readonly stored: Buffer | undefined;
  readonly operation: CurrentOperation | undefined;
  readonly isNew: boolean;
  readonly database: number | undefined;
  next: Notification | undefined;
}

export class Savepoint implements KeyspaceSavepoint {
  /** If false, the listener hears only of what it counts: removals and expired fields. */
  reportsWrites = true;
  readonly #space: Owner;
  readonly #keys: LayeredRows;
  readonly #parts: LayeredRows;
  #isOpen = false;
  #hadCollections = false;
  #first: Notification | undefined;
  #last: Notification | undefined;

  constructor(space: Owner, keys: LayeredRows, parts: LayeredRows) {
    this.#space = space;
    this.#keys = keys;
    this.#parts = parts;
  }

  begin(): void {
    dropCopies();
    this.#keys.begin();
    this.#parts.begin();
    this.#hadCollections = this.#space.hasCollections;
    this.#isOpen = true;
  }

  /** Calls the keyspace's listener at the commit or, outside of an operation, at once. The key must not change. */
  notify(
    key: Uint8Array | undefined,
    stored: Buffer | undefined,
    operation: CurrentOperation | undefined,
    isNew: boolean,
    database?: number,
  ): void {
    if (stored && !this.reportsWrites && !operation?.expiredFields) return;
    const { onChange } = this.#space;
    if (!onChange || !this.#isOpen) {
      onChange?.(key, stored, operation, isNew, database);
      return;
    }
    const notification = { key, stored, operation, isNew, database, next: undefined };
    if (this.#last) this.#last.next = notification;
    else this.#first = notification;
    this.#last = notification;
  }

  commit(): void {
    this.#keys.commit();
    this.#parts.commit();
    for (let change = this.#close(); change; change = change.next)
      this.#space.onChange?.(change.key, change.stored, change.operation, change.isNew, change.database);
  }

  rollBack(): boolean {
    this.#close();
    const outcomes = [this.#keys.rollBack(), this.#parts.rollBack()];
    this.#space.hasCollections = this.#hadCollections;
    if (outcomes.includes("undone")) this.#space.invalidate();
    return !outcomes.includes("spilled");
  }

  #close(): Notification | undefined {
    const first = this.#first;
    this.#isOpen = false;
    this.#first = undefined;
    this.#last = undefined;
    return first;
  }
}
