/** Finds out whether a restore would destroy the key of another rollup, which may hold coins on Bitcoin. */
import { createReadStream, existsSync } from "node:fs";
import { join } from "node:path";
import { recordNames } from "../records/names.ts";
import { openRecords } from "../records/store.ts";
import { recordsDirIn } from "../sequencer/open.ts";

/** Whether the folder `old` has records without the key of the folder `restored`. */
export async function mayHaveOtherKey(old: string, restored: string): Promise<boolean> {
  const file = join(recordsDirIn(old), "data.mdb");
  if (!existsSync(file)) return false;
  const records = openRecords(recordsDirIn(restored), { isReadOnly: true });
  const key = records.get(recordNames.key);
  await records.close();
  // The file is searched and not opened as a database: it may be damaged, which is often why a backup is restored.
  return !key || !(await contains(file, key).catch(() => false));
}

async function contains(file: string, wanted: Uint8Array): Promise<boolean> {
  let held = Buffer.alloc(0);
  for await (const chunk of createReadStream(file)) {
    held = Buffer.concat([held.subarray(-wanted.length), chunk]);
    if (held.includes(Buffer.from(wanted))) return true;
  }
  return false;
}
