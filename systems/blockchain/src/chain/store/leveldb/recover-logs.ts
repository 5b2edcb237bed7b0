/**
 * Makes sure that LevelDB replays its logs without a gap. It would skip what it can't read and apply the writes after
 * that, which leaves a tip without the coins of some blocks.
 */
import { copyFile, truncate } from "node:fs/promises";
import { syncPath } from "@coracle/base/files";
import { unpaced } from "@coracle/base/integrity";
import { damagedFileError } from "../../errors.ts";
import type { LogPosition } from "./durable-end.ts";
import { logNumbers, logPath, readRequired } from "./files.ts";
import { readLog } from "./log.ts";

/** Where the unbroken sequence of writes ends. */
interface ReplayEnd extends LogPosition {
  /** Whether more follows than one torn write. */
  readonly isGap: boolean;
}

/**
 * Cuts the logs at a gap that a power cut left among unsynced writes. If durable writes are lost, it rejects with
 * `damaged` and changes nothing; with `ignoresDamage`, it cuts there too, and keeps copies.
 */
export async function recoverLogs(
  dir: string,
  firstLog: number,
  durable: LogPosition | undefined,
  ignoresDamage: boolean,
): Promise<void> {
  const logs = (await logNumbers(dir)).filter((log) => log >= firstLog);
  const missing = [firstLog, Math.max(firstLog, durable?.log ?? 0)].find((log) => log > 0 && !logs.includes(log));
  if (missing && !ignoresDamage) throw damagedFileError(logPath(dir, missing), "it is missing");
  const end = missing === firstLog ? { log: firstLog, offset: 0, isGap: true } : await replayEnd(dir, logs, durable);
  const hasLostWrites = durable ? isBefore(end, durable) : end.isGap;
  if (hasLostWrites && !ignoresDamage) throw lostWritesError(dir, end);
  if (!end.isGap) return;
  // The newest first, so that a crash in between leaves the gap to be found again.
  for (const log of logs.filter((each) => each >= end.log).reverse()) {
    const path = logPath(dir, log);
    if (hasLostWrites) await copyFile(path, `${path}.damaged`);
    await truncate(path, log === end.log ? end.offset : 0);
    await syncPath(path);
  }
}

export const lostWritesError = (dir: string, { log, offset }: LogPosition): Error =>
  damagedFileError(logPath(dir, log), `the writes from byte ${offset} on are corrupt or missing`);

const isBefore = (a: LogPosition, b: LogPosition): boolean => (a.log - b.log || a.offset - b.offset) < 0;

async function replayEnd(dir: string, logs: readonly number[], durable: LogPosition | undefined): Promise<ReplayEnd> {
  let end: ReplayEnd = { log: 0, offset: 0, isGap: false };
  let expected: bigint | undefined;
  for (const log of logs) {
    const { first, next, intactBytes, isCorrupt } = await readBatches(logPath(dir, log));
    // An older log without any write may have lost all of them, unless it was synced.
    const mayFollowLoss = log !== logs[0] && durable !== undefined && log > durable.log;
    const isAfterGap = expected === undefined ? mayFollowLoss : first !== expected;
    if (first !== undefined && isAfterGap) return { ...end, isGap: true };
    end = { log, offset: intactBytes, isGap: isCorrupt };
    if (isCorrupt || (log === durable?.log && intactBytes < durable.offset)) return { ...end, isGap: true };
    expected = next ?? expected;
  }
  return end;
}

/** Each batch begins with the sequence number of its first operation, and the count of its operations. */
async function readBatches(path: string) {
  const sequence: { first?: bigint; next?: bigint } = {};
  const onBatch = (batch: Buffer): void => {
    sequence.first ??= batch.readBigUInt64LE(0);
    sequence.next = batch.readBigUInt64LE(0) + BigInt(batch.readUInt32LE(8));
  };
  return { ...(await readLog(await readRequired(path), onBatch, unpaced)), ...sequence };
}
