/** Names a key together with its database, in a form that suits sets and JSON. */
import { printableName } from "../rdb/format.ts";

/** The database, and the key as Latin-1. */
export type KeyId = `${number} ${string}`;

export const keyIdOf = (database: number, key: Buffer): KeyId => `${database} ${key.toString("latin1")}`;
export const databaseOf = (id: KeyId): number => Number.parseInt(id, 10);
export const keyOf = (id: KeyId): Buffer => Buffer.from(id.slice(id.indexOf(" ") + 1), "latin1");

export const describeKey = (id: KeyId): string =>
  `the key ${printableName(keyOf(id))}${databaseOf(id) > 0 ? ` of database ${databaseOf(id)}` : ""}`;

/**
 * What a list of keys may take of a position or a note.
 * @limit kvstore: in a live migration, the total size of the key names queued for recopying. A key is queued if kvstore
 * refuses a write to it | the migration starts over or fails
 */
export const MAX_LIST_BYTES = 56 * 1024;

export const jsonBytes = (value: KeyId | readonly KeyId[]): number => Buffer.byteLength(JSON.stringify(value));

/** Cuts the items into runs of at most `maxBytes`. A larger item is alone in its run. */
export function runsOf<T>(items: readonly T[], maxBytes: number, sizeOf: (item: T, index: number) => number): T[][] {
  const runs: T[][] = [];
  let totalBytes = Number.POSITIVE_INFINITY;
  for (const [index, item] of items.entries()) {
    const sizeBytes = sizeOf(item, index);
    totalBytes += sizeBytes;
    if (totalBytes <= maxBytes) runs.at(-1)?.push(item);
    else {
      runs.push([item]);
      totalBytes = sizeBytes;
    }
  }
  return runs;
}
