/** Finds out whether a restore would destroy a key that the backup lacks, and that may hold coins on Bitcoin. */
import { createReadStream, existsSync } from "node:fs";
import { join } from "node:path";
import { recordsDirIn } from "../integrity/stores.ts";
import { MAX_GENERATION } from "../leader/key-history.ts";
import { keyAt } from "../leader/rotation.ts";
import { recordNames } from "../records/names.ts";
import { openRecords } from "../records/store.ts";

const LATER_KEY_PREFIX = recordNames.laterKey(0n).replace(/\d+$/, "");
/** Chunks overlap by more than the length of a key or a record's name, so that one on a chunk boundary is found. */
const OVERLAP_BYTES = 64;

/** Whether the folder `old` may have a key that the folder `restored` lacks: another rollup's, or one from a rotation. */
export async function mayHaveOtherKey(old: string, restored: string): Promise<boolean> {
  const file = join(recordsDirIn(old), "data.mdb");
  if (!existsSync(file)) return false;
  const records = openRecords(recordsDirIn(restored), { isReadOnly: true });
  const keys = Array.from({ length: MAX_GENERATION + 1 }, (_, generation) => keyAt(records, generation));
  await records.close();
  // The file is searched and not opened as a database: it may be damaged, which is often why a backup is restored.
  return hasOtherThan(file, keys).catch(() => true);
}

async function hasOtherThan(file: string, keys: readonly (Uint8Array | undefined)[]): Promise<boolean> {
  // A sequencer that never got a rollup has no key. A rebuilt folder may lack those between its first and its last.
  const generations = new Set<number>();
  const matching = new Set<number>();
  let bytes = Buffer.alloc(0);
  for await (const chunk of createReadStream(file)) {
    bytes = Buffer.concat([bytes.subarray(-OVERLAP_BYTES), chunk]);
    if (bytes.includes(recordNames.key)) generations.add(0);
    const hasLaterKeys = bytes.includes(LATER_KEY_PREFIX);
    for (const [generation, key] of keys.entries()) {
      if (hasLaterKeys && bytes.includes(recordNames.laterKey(BigInt(generation)))) generations.add(generation);
      if (key && bytes.includes(Buffer.from(key))) matching.add(generation);
    }
  }
  return [...generations].some((generation) => !matching.has(generation));
}
