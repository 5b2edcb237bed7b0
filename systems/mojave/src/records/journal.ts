/**
 * The checkpoint of a reader of blocks: what it has found, and how far it has read. It is only a cache. Without it, or
 * if it was made with other settings, the reader begins again and finds the same. The records have checksums, and each
 * save is one write, so the entries always belong to the position.
 */
import { deserialize, serialize } from "node:v8";
import type { RecordChange, RecordStore } from "./records.ts";

/** Raise it when a reader's entries change their shape, or a reader would find others in the same blocks. */
const FORMAT = 1;

export class Journal<Entry, Position> {
  readonly #store: Pick<RecordStore, "get" | "list" | "write">;
  readonly #name: string;
  readonly #identity: string;
  /** The entries in the store. Undefined stands for one that could not be used. */
  #saved: (Entry | undefined)[] = [];

  /** `settings` are all that the entries depend on, besides the blocks. */
  constructor(store: Pick<RecordStore, "get" | "list" | "write">, name: string, settings: readonly unknown[]) {
    this.#store = store;
    this.#name = `journal/${name}`;
    this.#identity = [FORMAT, ...settings].join(" ");
  }

  /** Call it before `save`. Undefined if there is nothing to go on from. */
  load(): { readonly entries: Entry[]; readonly position: Position } | undefined {
    const head = decode<{ identity: string; count: number; position: Position }>(this.#store.get(this.#name));
    this.#saved = Array.from(this.#store.list(`${this.#name}/`), ([, bytes]) => decode<Entry>(bytes));
    const entries = this.#saved.filter((entry) => entry !== undefined);
    const isUsable = head?.identity === this.#identity && head.count === entries.length;
    return isUsable ? { entries, position: head.position } : undefined;
  }

  /** Writes only the difference. Entries are immutable objects, which are added and removed only at the end. */
  save(entries: readonly Entry[], position: Position): void {
    let kept = Math.min(entries.length, this.#saved.length);
    while (kept > 0 && entries[kept - 1] !== this.#saved[kept - 1]) kept--;
    const head = { identity: this.#identity, count: entries.length, position };
    const changes: RecordChange[] = [[this.#name, serialize(head)]];
    for (let index = kept; index < Math.max(entries.length, this.#saved.length); index++) {
      const value = index < entries.length ? serialize(entries[index]) : undefined;
      changes.push([`${this.#name}/${String(index).padStart(15, "0")}`, value]);
    }
    this.#store.write(changes);
    this.#saved.length = kept;
    for (const entry of entries.slice(kept)) this.#saved.push(entry);
  }
}

/** Undefined also for what a later version of Node has written. */
function decode<Value>(bytes: Uint8Array | undefined): Value | undefined {
  try {
    return bytes && deserialize(Uint8Array.from(bytes));
  } catch {
    return undefined;
  }
}
