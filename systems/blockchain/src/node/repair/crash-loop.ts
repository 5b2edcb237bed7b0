/**
 * @format blockchain: `short-runs`
 * Counts the runs that crashed soon after their start. A corrupt table can make LevelDB abort every run before
 * scrubbing finds the damage.
 * @since 0.2.0: the file, which older releases ignore.
 */
import { appendFile, rm, stat } from "node:fs/promises";
import { join } from "node:path";

/** It has one byte for each of these runs, and for the present one. */
const FILE = "short-runs";
const MAX_CRASHES = 2;
const SHORT_RUN_MS = 10 * 60_000;

export interface CountedRun {
  readonly isCrashLoop: boolean;
  /** Call this at an orderly stop. */
  end(): Promise<void>;
}

/** Never rejects: a node starts on a full disk too. */
export async function countRun(dir: string): Promise<CountedRun> {
  const path = join(dir, FILE);
  const crashes = (await stat(path).catch(() => undefined))?.size ?? 0;
  await appendFile(path, ".", { mode: 0o600 }).catch(() => undefined);
  const end = (): Promise<void> => {
    clearTimeout(timer);
    return rm(path).catch(() => undefined);
  };
  const timer = setTimeout(end, SHORT_RUN_MS);
  return { isCrashLoop: crashes > MAX_CRASHES, end };
}
