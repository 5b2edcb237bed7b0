/** Opens the data file once it has passed the checks that a start has time for: all of them, if the file is small. */
import { dirname } from "node:path";
import { syncPath } from "@coracle/base/files";
import { createPace, type Damage } from "@coracle/base/integrity";
import { checkBeforeOpen } from "@coracle/base/lmdb";
import { type LmdbFile, openLmdb } from "../lmdb/lmdb-file.ts";
import { checkMetadata, readPosition } from "../meta-table.ts";
import { RowChecks } from "./row-checks.ts";
import { checkExpiries } from "./scrub.ts";

export interface DamageOptions {
  /** Called at once when a read, a write or the scrubber meets damage, before the error is thrown. */
  readonly onDamage?: ((damage: Damage) => void) | undefined;
  /** Open the file unchecked, and go on writing to it after damage was met. Default: false. */
  readonly ignoreDamage?: boolean | undefined;
  /** The data is of no use after this process: it is never synced, and opened unchecked. Default: false. */
  readonly isScratch?: boolean | undefined;
}

interface CheckedFile {
  readonly lmdb: LmdbFile;
  /** Call this after `lmdb` is closed, or the run counts as a crash. */
  closed(): Promise<void>;
}

export async function openChecked(
  dir: string,
  { ignoreDamage, isScratch = false }: DamageOptions,
): Promise<CheckedFile> {
  const checks = new RowChecks();
  const guard = ignoreDamage || isScratch ? undefined : await checkBeforeOpen(dir, checks);
  const lmdb = openLmdb(dir, { noSync: isScratch });
  // A background task that meets damage may end the process before the damage is on record.
  lmdb.onDamage(() => guard?.suspect());
  try {
    if (guard) checkMetadata(lmdb.meta, dir);
    // A format that this version does not know must not be taken for a damaged index.
    readPosition(lmdb.meta, dir);
    if (guard?.isFullyChecked) await checkExpiries(lmdb, checks, createPace(1));
    // LMDB syncs the content of a new file, but not its name.
    if (!isScratch) await Promise.all([dir, dirname(dir)].map(syncPath));
    return { lmdb, closed: async () => guard?.closed() };
  } catch (error) {
    await lmdb.close();
    throw error;
  }
}
