/**
 * Checks LevelDB's files, which its binding gives no way to do. Reads and compactions ignore the checksums of tables,
 * so a compaction copies damage into a table with fresh checksums. And without the file CURRENT, LevelDB starts a new
 * database and deletes all tables. So the files are checked before it opens them, and again and again afterwards.
 */
import { readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { createPace, type Pace } from "@coracle/base/integrity";
import { damagedFileError } from "../../errors.ts";
import { type LogPosition, readDurableEnd } from "./durable-end.ts";
import { logPath, readRequired, rethrowAsDamage, tablePath } from "./files.ts";
import { readLog } from "./log.ts";
import { type Manifest, readManifest } from "./manifest.ts";
import { lostWritesError, recoverLogs } from "./recover-logs.ts";
import { tableProblem } from "./table.ts";

/**
 * - `usual`: the manifest, the logs, the sizes of all tables, and the content of the newest.
 * - `full`: the content of all tables too.
 * - `ignore-damage`: only what it takes to open the database without destroying more.
 */
export type StartCheck = "usual" | "full" | "ignore-damage";

/** Takes less than a second. */
const USUAL_TABLE_BYTES = 256 * 2 ** 20;

/** Call this while nobody has the database open. Rejects with `damaged`, and has then changed nothing. */
export async function prepareFiles(dir: string, check: StartCheck): Promise<void> {
  const durable = await readDurableEnd(dir);
  const isNew = !durable && !(await readdir(dir)).some((name) => /\.(ldb|log)$/.test(name));
  // LevelDB does not sync its first manifest, so after a power cut CURRENT may name an empty one.
  if (isNew) return rm(join(dir, "CURRENT"), { force: true });
  const pace = createPace(1);
  const { tables, firstLog } = await readManifest(dir, pace);
  // The rows of an earlier version are about to get checksums, which must not vouch for damage.
  let bytesLeft = check === "full" || !durable ? Number.POSITIVE_INFINITY : USUAL_TABLE_BYTES;
  for (const [table, sizeBytes] of check === "ignore-damage" ? [] : [...tables].reverse()) {
    await checkSize(tablePath(dir, table), sizeBytes);
    if (bytesLeft > 0) await checkTable(tablePath(dir, table), pace);
    bytesLeft -= sizeBytes;
  }
  await recoverLogs(dir, firstLog, durable, check === "ignore-damage");
}

/** Checks the files of an open database. Rejects with `damaged`. */
export async function scrubFiles(dir: string, durable: LogPosition, pace: Pace): Promise<void> {
  const { tables, firstLog } = await readManifest(dir, pace);
  let latest: Manifest = { tables, firstLog };
  /** Undefined if a compaction has deleted the file meanwhile. */
  const read = (path: string, isLive: () => boolean): Promise<Buffer | undefined> =>
    readRequired(path).catch(async (error: unknown) => {
      if (isLive()) latest = await readManifest(dir, pace);
      if (isLive()) throw error;
      return undefined;
    });
  for (const log of new Set([firstLog, durable.log])) {
    const bytes = await read(logPath(dir, log), () => log >= latest.firstLog);
    if (!bytes || log !== durable.log) continue;
    const { intactBytes } = await readLog(bytes, () => undefined, pace);
    if (intactBytes < durable.offset) throw lostWritesError(dir, { log, offset: intactBytes });
  }
  for (const [done, table] of [...tables.keys()].entries()) {
    await pace(done / tables.size);
    const bytes = await read(tablePath(dir, table), () => latest.tables.has(table));
    if (bytes) await checkTable(tablePath(dir, table), pace, bytes);
  }
}

async function checkSize(path: string, sizeBytes: number): Promise<void> {
  const { size } = await stat(path).catch((error: unknown) => rethrowAsDamage(path, error));
  if (size !== sizeBytes) throw damagedFileError(path, `it has ${size} bytes where ${sizeBytes} were written`);
}

async function checkTable(path: string, pace: Pace, bytes?: Buffer): Promise<void> {
  const problem = await tableProblem(bytes ?? (await readRequired(path)), pace);
  if (problem) throw damagedFileError(path, problem);
}
