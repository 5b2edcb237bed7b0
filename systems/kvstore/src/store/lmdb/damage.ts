/** Errors for a damaged data file. Their cause is a DamageError, by which the replicated log knows to repair the member. */
import { type Damage, DamageError, damageIn } from "@coracle/base/integrity";
import { asLmdbDamage, dataFileIn } from "@coracle/base/lmdb";
import { KvStoreError } from "../../errors.ts";

export const damagedError = (damage: Damage): KvStoreError =>
  new KvStoreError(
    "damaged",
    `${damage.file} is damaged: ${damage.problem}. ` +
      "If another member is intact, this one copies its data by itself. If none is, restore the last backup.",
    { cause: new DamageError(damage) },
  );

export const corrupt = (dir: string, problem: string): KvStoreError => damagedError({ file: dataFileIn(dir), problem });

/** Gives the code `damaged` to what LMDB or a check reports as damage. Returns any other error unchanged. */
export function asDamage(error: unknown, dir: string): unknown {
  const damage = damageIn(asLmdbDamage(error, dir));
  return damage ? damagedError(damage) : error;
}

/** For background tasks. The store has reported the damage already, so it need not end the process. */
export function unlessDamaged<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof KvStoreError && error.code === "damaged") return undefined;
    throw error;
  }
}
