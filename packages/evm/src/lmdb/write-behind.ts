/**
 * A write-behind cache for LMDB: transactions that take effect at once for this thread, and reach their LMDB file
 * through a `WriteQueue`.
 *
 * LMDB's synchronous commit calls fdatasync before it returns, whatever flags it gets, unless the file is opened
 * without any protection from a power loss. Its asynchronous commit runs on another thread, but reads don't see the
 * changes until then. So the changes stay here, and reads look here first.
 */

import { promisify } from "node:util";
import { damageIn } from "@coracle/base/integrity";
import { asLmdbDamage } from "@coracle/base/lmdb";
import { toText } from "../bytes/text.ts";
import { EvmError } from "../errors.ts";
import type { Bytes } from "../types.ts";
import { reportDamage } from "./damage.ts";
import type { WriteQueue } from "./write-queue.ts";

/**
 * The file must be opened with these options. By default LMDB's thread keeps the write lock until the event loop's turn
 * ends, and opening the same file again in that turn would wait forever.
 */
export const WRITE_BEHIND_OPTIONS = { eventTurnBatching: false } as const;

type Key = string | Bytes;

/** The part of lmdb's `Database` that is used here. Its own declarations fail a strict type check. */
interface Table {
  put(key: Key, value: Bytes): unknown;
  remove(key: Key): unknown;
  clearAsync(): unknown;
}

interface Root {
  batch(write: () => void): Promise<unknown>;
  resetReadTxn(): void;
}

export interface Change {
  readonly key: Key;
  /** Undefined if the row is removed. */
  readonly value: Bytes | undefined;
}

/** A transaction's changes to one table. If `isCleared`, all earlier rows are deleted. */
export interface Changes {
  isCleared: boolean;
  readonly rows: Map<string, Change>;
}

type Transaction = Map<Table, Changes>;

export interface WriteBehindOptions {
  readonly queue: WriteQueue;
  readonly dir: string;
  /** Whether the file is needed only as long as this process runs. */
  readonly isTemporary: boolean;
  /** Called after each commit to the file. Older read transactions must not be used afterwards. */
  readonly onWritten?: () => void;
}

const REMOVED: Pick<Change, "value"> = { value: undefined };
const nameOf = (key: Key): string => (typeof key === "string" ? key : toText(key, "latin1"));

export class WriteBehind {
  readonly #root: Root;
  readonly #options: WriteBehindOptions;
  /** Oldest first: the transactions that wait for the disk, then the open ones, which may be nested. */
  readonly #transactions: Transaction[] = [];
  #openCount = 0;

  constructor(root: Root, options: WriteBehindOptions) {
    this.#root = root;
    this.#options = options;
  }

  /** Keeps all changes, or none if `change` throws. Within another transaction, it becomes a part of that one. */
  transact<T>(change: () => T): T {
    const transaction: Transaction = new Map();
    this.#transactions.push(transaction);
    this.#openCount++;
    try {
      const result = change();
      if (this.#openCount === 1) this.#options.queue.add(() => this.#write(transaction));
      else merge(this.#transactions.at(-2) as Transaction, this.#transactions.pop() as Transaction);
      return result;
    } catch (error) {
      this.#transactions.pop();
      throw error;
    } finally {
      this.#openCount--;
    }
  }

  /** Only within `transact`. The value is kept, so the caller must not change it afterwards. */
  put(table: Table, key: Key, value: Bytes | undefined): void {
    changesIn(this.#transactions.at(-1) as Transaction, table).rows.set(nameOf(key), { key, value });
  }

  /** Only within `transact`. */
  clear(table: Table): void {
    this.#transactions.at(-1)?.set(table, { isCleared: true, rows: new Map() });
  }

  /** Looks up a key in the unwritten changes. Returns undefined if the caller must read the file. */
  find(table: Table, key: Key): Pick<Change, "value"> | undefined {
    if (this.#transactions.length === 0) return undefined;
    const name = nameOf(key);
    for (let index = this.#transactions.length - 1; index >= 0; index--) {
      const changes = this.#transactions[index]?.get(table);
      const found = changes?.rows.get(name) ?? (changes?.isCleared ? REMOVED : undefined);
      if (found) return found;
    }
    return undefined;
  }

  /**
   * Merges the unwritten changes into a range of rows. `stored` are the file's rows in order, and `isWanted` tells
   * which keys are in the range. Keys are compared by their bytes, which for text must be ASCII.
   */
  range<K extends Key>(
    table: Table,
    stored: Iterable<{ readonly key: K; readonly value: Bytes }>,
    isWanted: (key: K) => boolean,
    isReversed = false,
  ): Iterable<{ readonly key: K; readonly value: Bytes }> {
    const changed = new Map<string, Change>();
    let isCleared = false;
    for (const transaction of this.#transactions) {
      const changes = transaction.get(table);
      if (changes?.isCleared) changed.clear();
      isCleared ||= changes?.isCleared ?? false;
      for (const [name, change] of changes?.rows ?? []) if (isWanted(change.key as K)) changed.set(name, change);
    }
    if (changed.size === 0) return isCleared ? [] : stored;
    return mergeSorted(isCleared ? [] : stored, changed, isReversed);
  }

  async #write(transaction: Transaction): Promise<void> {
    const { dir, isTemporary, onWritten } = this.#options;
    try {
      await this.#root.batch(() => {
        for (const [table, { isCleared, rows }] of transaction) {
          if (isCleared) void table.clearAsync();
          for (const { key, value } of rows.values()) void (value ? table.put(key, value) : table.remove(key));
        }
      });
      if (!isTemporary) await promisify((this.#root as unknown as Syncing).sync).call(this.#root);
    } catch (error) {
      // LMDB tells the reason through a second promise.
      const cause = await (error as { commitError?: Promise<never> }).commitError?.catch((reason: Error) => reason);
      const damage = damageIn(asLmdbDamage(cause ?? error, dir));
      if (damage) throw reportDamage(damage, { cause: error });
      const { message } = cause ?? (error as Error);
      throw new EvmError("disk", `${dir} takes no writes: ${message}. All before is safe. Look at its disk.`, {
        cause: error,
      });
    }
    this.#root.resetReadTxn();
    onWritten?.();
    this.#transactions.shift();
  }
}

/** lmdb's types lack this method. */
interface Syncing {
  sync(done: (error?: Error) => void): void;
}

function changesIn(transaction: Transaction, table: Table): Changes {
  const known = transaction.get(table);
  if (known) return known;
  const changes = { isCleared: false, rows: new Map<string, Change>() };
  transaction.set(table, changes);
  return changes;
}

function merge(outer: Transaction, inner: Transaction): void {
  for (const [table, changes] of inner) {
    if (changes.isCleared) outer.set(table, changes);
    else for (const [name, change] of changes.rows) changesIn(outer, table).rows.set(name, change);
  }
}

function* mergeSorted<K extends Key>(
  stored: Iterable<{ readonly key: K; readonly value: Bytes }>,
  changed: ReadonlyMap<string, Change>,
  isReversed: boolean,
): Generator<{ readonly key: K; readonly value: Bytes }> {
  const isBefore = (a: string, b: string) => (isReversed ? a > b : a < b);
  // Sorted in reverse, so that `pop` gives the next row.
  const added = [...changed]
    .flatMap(([name, { key, value }]) => (value ? [{ name, key: key as K, value }] : []))
    .sort((a, b) => (isBefore(a.name, b.name) ? 1 : -1));
  for (const row of stored) {
    const name = nameOf(row.key);
    for (let next = added.at(-1); next && isBefore(next.name, name); next = added.at(-1)) {
      added.pop();
      yield next;
    }
    if (!changed.has(name)) yield row;
  }
  yield* added.reverse();
}
