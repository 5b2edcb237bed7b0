/**
 * Checks a data file before LMDB maps it. Reading all of a large file would delay every start, so that is left to the
 * scrubber. But its damage may end the process by a signal before the scrubber gets there, at every start. So this
 * counts the crashes that come soon after a start, and after the second in a row it checks a file of any size.
 */
import { writeFileSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { codeOf } from "../errors.ts";
import { createPace } from "../integrity/pace.ts";
import { type CheckOptions, checkClosedFile, dataFileBytes } from "./check.ts";
import { unreadable } from "./data-file.ts";

const COUNT_FILE = "early-ends";
/** A crash after this much uptime does not count. */
const STEADY_MS = 30_000;
const MAX_EARLY_CRASHES = 2;
/** After an I/O error, the check is repeated in this process, since the next one would not know of the error. */
const REREAD_DELAY_MS = 60_000;

export interface BeforeOpenOptions extends CheckOptions {
  /** A file up to this size is checked in full at every start. Default: 64 MiB. */
  readonly maxFullCheckBytes?: number | undefined;
}

export interface OpenGuard {
  readonly isFullyChecked: boolean;
  /** Makes the next start check the whole file, even if the process ends right after this call. */
  suspect(): void;
  /** Call this after a clean close, or the run may count as a crash. */
  closed(): Promise<void>;
}

/** Call it while you hold the folder's lock. Rejects with DamageError. A missing or empty file passes. */
export async function checkBeforeOpen(dir: string, options: BeforeOpenOptions = {}): Promise<OpenGuard> {
  const { maxFullCheckBytes = 64 * 2 ** 20 } = options;
  const path = join(dir, COUNT_FILE);
  const crashes = Number(await readFile(path, "utf8").catch(() => 0)) || 0;
  const isFullyChecked = crashes >= MAX_EARLY_CRASHES || dataFileBytes(dir) <= maxFullCheckBytes;
  // A long check lets the event loop run, so that the process answers its probes.
  await outlastingOutage(dir, () => checkClosedFile(dir, isFullyChecked ? "whole" : "start", options, createPace(1)));
  writeCount(path, crashes + 1);
  let isSuspect = false;
  const resetCount = async (): Promise<void> => (isSuspect ? undefined : rm(path, { force: true }));
  const timer = setTimeout(() => void resetCount().catch(() => {}), STEADY_MS).unref();
  return {
    isFullyChecked,
    suspect: () => {
      if (!isSuspect) writeCount(path, MAX_EARLY_CRASHES);
      isSuspect = true;
    },
    closed: () => {
      clearTimeout(timer);
      return resetCount();
    },
  };
}

async function outlastingOutage(dir: string, check: () => Promise<void>): Promise<void> {
  try {
    return await check();
  } catch (error) {
    if (codeOf(error) !== "EIO") throw error;
  }
  await sleep(REREAD_DELAY_MS);
  await check().catch((error: unknown) => {
    throw codeOf(error) === "EIO" ? unreadable(dir, error) : error;
  });
}

function writeCount(path: string, crashes: number): void {
  try {
    writeFileSync(path, String(crashes));
  } catch {
    // A full disk must not keep the file from being opened.
  }
}
