/** Finds out whether a restore would destroy a key that the backup lacks, and that may hold coins on Bitcoin. */
import { createReadStream, existsSync } from "node:fs";
import { join } from "node:path";
import { MAX_SUCCESSIONS } from "../leader/lineage.ts";
import { keyAt } from "../leader/rotation.ts";
import { recordNames } from "../records/names.ts";
import { openRecords } from "../records/store.ts";
import { recordsDirIn } from "../sequencer/open.ts";

/** Whether the folder `old` may have a key that the folder `restored` lacks: another rollup's, or one from a rotation. */
export async function mayHaveOtherKey(old: string, restored: string): Promise<boolean> {
  const file = join(recordsDirIn(old), "data.mdb");
  if (!existsSync(file)) return false;
  const records = openRecords(recordsDirIn(restored), { isReadOnly: true });
  const keys = Array.from({ length: MAX_SUCCESSIONS + 1 }, (_, generation) => keyAt(records, generation));
  await records.close();
  // The file is searched and not opened as a database: it may be damaged, which is often why a backup is restored.
  return hasOtherThan(file, keys).catch(() => true);
}

async function hasOtherThan(file: string, keys: readonly (Uint8Array | undefined)[]): Promise<boolean> {
  // A rebuilt folder may lack the keys between its first and its last.
  const isRotated = await contains(file, Buffer.from(recordNames.laterKey(0n).replace(/\d+$/, "")));
  for (const [generation, key] of (isRotated ? keys : keys.slice(0, 1)).entries()) {
    const hasOne = generation === 0 || (await contains(file, Buffer.from(recordNames.laterKey(BigInt(generation)))));
    if (hasOne && !(key && (await contains(file, key)))) return true;
  }
  return false;
}

async function contains(file: string, wanted: Uint8Array): Promise<boolean> {
  let held = Buffer.alloc(0);
  for await (const chunk of createReadStream(file)) {
    held = Buffer.concat([held.subarray(-wanted.length), chunk]);
    if (held.includes(Buffer.from(wanted))) return true;
  }
  return false;
}
