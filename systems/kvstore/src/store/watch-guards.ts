/**
 * Encodes and checks a transaction's WATCHed keys ("guards") in a log entry. Those of each database are one operation,
 * whose arguments alternate key and digest. Those of database 0 come first, even if there are none.
 */
import { digestAt } from "./digest.ts";
import { type DecodedOperation, decodeOperation, encodeOperation, inDatabase } from "./entry.ts";
import type { ReadableDatabase } from "./keyspace.ts";
import { withTemporaryMemory } from "./meter.ts";

export type WatchGuard = readonly [key: Uint8Array, digest: Uint8Array, database?: number];

export const GUARDS_CODE = 0;

export function encodeGuards(guards: readonly WatchGuard[]): readonly Buffer[] {
  const databases = new Set([0, ...guards.map(([, , database = 0]) => database)]);
  return [...databases].map((index) => {
    const args = guards.flatMap(([key, digest, database = 0]) => (database === index ? [key, digest] : []));
    return encodeOperation(inDatabase({ code: GUARDS_CODE, args }, index));
  });
}

/** Whether all of these keys still have their digest. */
export function guardsHold(around: ReadableDatabase, { args, database = around.index }: DecodedOperation): boolean {
  const space = around.database(database);
  for (let i = 0; i + 1 < args.length; i += 2)
    if (!withTemporaryMemory(() => digestAt(space, args[i] as Buffer)).equals(args[i + 1] as Buffer)) return false;
  return true;
}

/** The transaction without its guards. */
export const withoutGuards = (transaction: DecodedOperation): DecodedOperation => ({
  ...transaction,
  args: [...encodeGuards([]), ...transaction.args.filter((inner) => decodeOperation(inner).code !== GUARDS_CODE)],
});
