/**
 * Encodes and checks a transaction's WATCHed keys ("guards") in a log entry. Those of each database are one operation,
 * whose arguments alternate key and digest. Those of database 0 come first, even if there are none.
 */
import { DIGESTED_PER_STEP, digestAt } from "./digest.ts";
import { type DecodedOperation, decodeOperation, encodeOperation, inDatabase } from "./entry.ts";
import type { ReadableDatabase, ReadableKeyspace } from "./keyspace.ts";
import { chargeSteps, metered, NO_LIMITS, WorkMeter } from "./meter.ts";

export type WatchGuard = readonly [key: Uint8Array, digest: Uint8Array, database?: number];

export const GUARDS_CODE = 0;

export function encodeGuards(guards: readonly WatchGuard[]): readonly Buffer[] {
  const databases = new Set([0, ...guards.map(([, , database = 0]) => database)]);
  return [...databases].map((index) => {
    const args: Uint8Array[] = [];
    for (const guard of guards) if ((guard[2] ?? 0) === index) args.push(guard[0], guard[1]);
    return encodeOperation(inDatabase({ code: GUARDS_CODE, args }, index));
  });
}

/** Whether all of these keys still have their digest. */
export function guardsHold(around: ReadableDatabase, { args, database = around.index }: DecodedOperation): boolean {
  const space = around.database(database);
  for (let i = 0; i + 1 < args.length; i += 2)
    if (!guardHolds(space, args[i] as Buffer, args[i + 1] as Buffer)) return false;
  return true;
}

const GUARD_STEPS = 5;

/** WATCH has bounded this work. It is only measured, so that a transaction with very many guards counts as long. */
export const guardHolds = (space: ReadableKeyspace, key: Buffer, digest: Buffer): boolean =>
  metered(new WorkMeter(NO_LIMITS), () => {
    const stored = space.get(key);
    chargeSteps(GUARD_STEPS + (stored?.length ?? 0) / DIGESTED_PER_STEP);
    return digestAt(space, key, stored).equals(digest);
  });

/** The transaction without its guards. */
export const withoutGuards = (transaction: DecodedOperation): DecodedOperation => ({
  ...transaction,
  args: [...encodeGuards([]), ...transaction.args.filter((inner) => decodeOperation(inner).code !== GUARDS_CODE)],
});
