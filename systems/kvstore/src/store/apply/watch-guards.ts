/**
 * Encodes and checks a transaction's WATCHed keys ("guards") in a log entry. Each database's guards are encoded as one
 * operation, whose arguments alternate key and digest of its value. Database 0's comes first, even if empty.
 */
import { DIGESTED_PER_STEP, digestAt } from "../digest.ts";
import { type DecodedOperation, decodeOperation, encodeOperation, inDatabase } from "../encoding/entry.ts";
import type { ReadableDatabase, ReadableKeyspace } from "../keyspace.ts";
import { chargeSteps, metered, NO_LIMITS, WorkMeter } from "../meter.ts";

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
export function guardsHold(outer: ReadableDatabase, { args, database = outer.index }: DecodedOperation): boolean {
  const space = outer.database(database);
  for (let i = 0; i + 1 < args.length; i += 2)
    if (!guardHolds(space, args[i] as Buffer, args[i + 1] as Buffer)) return false;
  return true;
}

const GUARD_STEPS = 5;

/** WATCH has bounded this work. It is only measured, so that very many guards move to a worker thread. */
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
