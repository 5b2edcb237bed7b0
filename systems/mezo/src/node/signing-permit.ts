/**
 * Lets a person allow a validator to sign. A validator whose record of what it signed last may be outdated only watches
 * until somebody confirms that no other process has its key. Anybody who can write to the data folder may do so, by
 * creating a file that the running node removes.
 */
import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { pause } from "@coracle/base/async";
import { MezoError } from "../errors.ts";

const POLL_MS = 1000;
const TIMEOUT_MS = 10_000;

/** The file is in the same folder as the sign state. */
const permitFile = (signState: string): string => join(dirname(signState), "allow-signing");

/**
 * Calls `allow` for each permit from now on. Deletes an old file first, because nobody knows what has happened since it
 * was created.
 */
export async function takePermits(signState: string, allow: () => void): Promise<() => void> {
  const file = permitFile(signState);
  await rm(file, { force: true });
  const timer = setInterval(() => {
    if (existsSync(file)) void rm(file, { force: true }).then(allow);
  }, POLL_MS);
  return () => clearInterval(timer);
}

/** Resolves when the node has accepted the permit. Rejects with MezoError `unreachable` if no node does. */
export async function givePermit(signState: string): Promise<void> {
  const file = permitFile(signState);
  await writeFile(file, "");
  const end = performance.now() + TIMEOUT_MS;
  while (existsSync(file)) {
    if (performance.now() > end) {
      await rm(file, { force: true });
      throw new MezoError("unreachable", `No node runs on ${dirname(signState)}. Nothing was allowed.`);
    }
    await pause(POLL_MS / 10);
  }
}
