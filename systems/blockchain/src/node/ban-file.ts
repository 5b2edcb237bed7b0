/**
 * Keeps the list of banned peers across restarts. Losing them does little harm, so the node also starts if the file
 * can't be read.
 */

import { readFile } from "node:fs/promises";
import { codeOf } from "@coracle/base";
import { replaceFileSync } from "@coracle/base/files";
import type { Logger } from "@coracle/pod";
import { messageOf } from "../errors.ts";
import { type Ban, isManualBan } from "../p2p/bans.ts";

/** The list is no secret, so the umask decides who may read it. */
const FILE_MODE = 0o666;

/**
 * Reads the bans that the operator made. Leaves out all others: earlier versions also banned honest peers for a day.
 */
export async function readBans(path: string, logger: Logger): Promise<readonly Ban[]> {
  try {
    const bans: unknown = JSON.parse(await readFile(path, "utf8"));
    const all = Array.isArray(bans) ? bans.filter(isBan) : [];
    const manualBans = all.filter(isManualBan);
    if (manualBans.length < all.length)
      logger.info("bans for misbehaviour are lifted", { count: all.length - manualBans.length });
    return manualBans;
  } catch (error) {
    if (codeOf(error) === "ENOENT") {
      logger.debug("no list of bans yet", { path });
      writeBans(path, [], logger);
    } else logger.warn("the list of bans can't be read", { path, reason: messageOf(error) });
    return [];
  }
}

/** Writes synchronously: the file is small and rarely changes. */
export function writeBans(path: string, bans: readonly Ban[], logger: Logger): void {
  try {
    replaceFileSync(path, [JSON.stringify(bans)], { mode: FILE_MODE });
  } catch (error) {
    logger.warn("the list of bans can't be written", { path, reason: messageOf(error) });
  }
}

function isBan(value: unknown): value is Ban {
  if (typeof value !== "object" || value === null) return false;
  const { address, createdMs, untilMs, reason } = value as Readonly<Record<string, unknown>>;
  return (
    typeof address === "string" &&
    typeof createdMs === "number" &&
    typeof untilMs === "number" &&
    typeof reason === "string"
  );
}
