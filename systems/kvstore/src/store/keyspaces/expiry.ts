/** Deletes the keys and hash fields that the expiry index lists as due, for the background operation `reap`. */

import { reapFields } from "../collections/fields/edits.ts";
import { headIn } from "../collections/head.ts";
import { membersIn } from "../collections/members.ts";
import { type DatabaseDirectory, FIRST_DIRECTORY, MAIN_DB } from "../databases/directory.ts";
import { keyIn, physicalDbOf } from "../databases/physical-db-rows.ts";
import { dropRow } from "../databases/reclaim.ts";
import { expiryIn, hasFieldTimes, isExpired, MAX_TIME_MS } from "../encoding/value.ts";
import type { CurrentOperation } from "../keyspace.ts";
import type { LayeredRows } from "../layered-rows.ts";
import type { LayeredKeyspace } from "./layered-keyspace.ts";

/** Writing this much of a hash's row counts as removing one field. */
const BYTES_PER_FIELD = 1024;

/** Removes up to `limit` due keys from the table of keys, and as many of other databases. Returns how many were due. */
export function expireDue(
  space: LayeredKeyspace,
  rows: LayeredRows,
  directory: DatabaseDirectory | undefined,
  limit: number,
): number {
  const physicalDbs = (directory ?? FIRST_DIRECTORY).areas;
  const due = dueKeys(space, rows, limit);
  const dueElsewhere = directory ? dueKeys(space, space.parts, limit) : [];
  const keys = due.map((key) => [physicalDbs.indexOf(MAIN_DB), key] as const);
  for (const rowKey of dueElsewhere) {
    const database = physicalDbs.indexOf(physicalDbOf(rowKey) as number);
    if (database >= 0) keys.push([database, keyIn(rowKey)]);
    else dropRow(space.parts, rowKey);
  }
  expireAll(space, keys, limit);
  return due.length + dueElsewhere.length;
}

/**
 * Removes the keys that have expired, and about `maxFields` expired fields of the others. Once that budget is spent it
 * stops at the next hash, since even looking at a small hash reads all of it. The rest stays due.
 */
function expireAll(
  space: LayeredKeyspace,
  due: readonly (readonly [database: number, key: Buffer])[],
  maxFields: number,
): void {
  let left = maxFields;
  for (const [database, key] of due) {
    const stored = space.rowsOf(database).getHeader(key) as Buffer;
    if (isExpired(stored, space.now)) {
      const operation = operationFor(space, stored);
      space.remove(key, database);
      // `remove` calls no listener, because an expired key is already invisible.
      space.savepoint.notify(key, undefined, operation, false, database);
    } else if (left <= 0) return;
    else left -= reapFields(space.database(database), key, left) + Math.floor(stored.length / BYTES_PER_FIELD);
  }
}

/** Listeners must know whether the key has expired itself, or goes with its last fields. */
function operationFor(space: LayeredKeyspace, stored: Buffer): CurrentOperation | undefined {
  if (!hasFieldTimes(stored) || (expiryIn(stored) ?? MAX_TIME_MS) <= space.now) return space.operation;
  return {
    ...(space.operation as CurrentOperation),
    event: "hexpired",
    expiredFields: membersIn(space, headIn(stored, "hash")).size,
  };
}

/** Up to `limit` keys of the table that have expired and may be removed, the earliest first. */
function dueKeys({ ownership, now }: LayeredKeyspace, rows: LayeredRows, limit: number): readonly Buffer[] {
  const due: Buffer[] = [];
  for (const { key } of ownership.reapable(rows, now + 1)) {
    if (due.length >= limit) break;
    due.push(key);
  }
  return due;
}
