/**
 * Maps each of the sixteen logical databases of Redis to a physical database, the key range that stores its keys. So
 * SWAPDB and FLUSHDB cost the same for any number of keys.
 *
 * Physical database 0 is the table of keys. The others are in the table for the rows ("parts") of large collections,
 * under the id 0, which no collection has (collections/parts.ts). So the log, snapshots and restores carry them like
 * any other data, and all databases share the parts of their collections, which makes MOVE as cheap as RENAME.
 *
 * A prefix for every key would make database 0 pay for the others, and all stores would need a migration. Tables for
 * each database would mean a hundred tables with their caches, and MOVE would copy a collection.
 *
 *     0 (48 bit) | 5                          the directory, as JSON
 *     0 (48 bit) | 6 | db (48 bit)            how many keys it has, and how many of them expire (48 bit each)
 *     0 (48 bit) | 7 | collection (48 bit)    exempts the collection from a flush of db 0 (reclaim.ts)
 *     0 (48 bit) | 8 | db (48 bit)   | key    the key's stored value (value.ts)
 *
 * There is no directory, and none of these rows, while only database 0 has been written since the store was last emptied.
 */

import { EMPTY } from "../../buffers.ts";
import { CollectionParts, PartsReader } from "../collections/parts.ts";
import type { PartsTable, ReadablePartsTable } from "../keyspace.ts";

/** @limit kvstore: databases (only database 0 in a sharded store) | SELECT is refused */
export const DATABASES = 16;
export const MAIN_DB = 0;

/** Tables of id 0, whose numbers must never change; parts.ts and metadata.ts define the lower ones. */
export const TABLES = { directory: 5, counts: 6, spared: 7, keys: 8 } as const;

export interface DatabaseDirectory {
  /** The physical database ("area" in the stored JSON) of each logical one. Exactly one has number 0. */
  readonly areas: readonly number[];
  /** The highest physical database so far. A flushed one is never used again. */
  readonly lastArea: number;
  /** How often physical database 0 was flushed. */
  readonly flushes: number;
  /** While flushed physical databases have keys left: the row at which their removal goes on, in hexadecimal. */
  readonly dropFrom?: string | undefined;
  /** After a flush of physical database 0: the range of collection ids still to be checked for orphans. */
  readonly orphans?: readonly [first: number, last: number] | undefined;
}

export const FIRST_DIRECTORY: DatabaseDirectory = {
  areas: Array.from({ length: DATABASES }, (_, database) => database),
  lastArea: DATABASES - 1,
  flushes: 0,
};

export const DIRECTORY_KEY = Buffer.of(0, 0, 0, 0, 0, 0, TABLES.directory);

export const directoryIn = (text: Buffer): DatabaseDirectory => JSON.parse(text.toString()) as DatabaseDirectory;

export function readDirectory(parts: ReadablePartsTable): DatabaseDirectory | undefined {
  const text = new PartsReader(parts, 0).get(TABLES.directory, EMPTY);
  return text && directoryIn(text);
}

export const writeDirectory = (parts: PartsTable, directory: DatabaseDirectory): void =>
  new CollectionParts(parts, 0).put(TABLES.directory, EMPTY, Buffer.from(JSON.stringify(directory)));
