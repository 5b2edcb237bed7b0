/**
 * Reads and writes the meta file: a member's cluster id, highest epoch and last known in-sync set. It is replaced as a
 * whole, and is durable together with its folder when `writeMeta` resolves.
 *
 * A replica with a full disk must still be able to say that it is full, and to mark its data incomplete before it
 * installs a snapshot. So the file is written in a way that needs no extra space.
 *
 * @format all systems: `log/meta.json` of kvstore and mojave
 * The member's data id, highest epoch, and last known in-sync set.
 * @since preview 2: `lease` is the newest state of the Lease that the member saw. Older releases ignore it.
 * @since 0.2.0: `skipped` lists the entries that an operator has skipped, and `isAhead` marks a disk with writes that
 * the primary has lost. Older releases ignore both, and apply a skipped entry that is still in the log.
 * @since 0.4.0: `replaces` identifies the lost data that a restore has replaced. Older releases ignore it, so finish
 * the restore before a downgrade.
 * @since 0.5.0: `named` lists the log's histories, which are like PostgreSQL's timelines. Older releases ignore it.
 * After an older release has led, a newer leader starts a history with no parent history.
 */

import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeFolderDurably } from "@coracle/base/files";
import { checkedJson, type DamageError, damageIn, parseCheckedJson } from "@coracle/base/integrity";
import { replaceFile } from "@coracle/wal";
import type { Meta } from "../core/types.ts";
import { corrupt, LeaseLogError } from "../errors.ts";

const VERSION = 1;

export function emptyMeta(freshDataId: string): Meta {
  return { dataId: undefined, freshDataId, epochSeen: 0, isComplete: false, inSync: undefined };
}

/** Undefined if there is no meta file. Throws LeaseLogError `corrupt`. */
export async function readMeta(path: string): Promise<Meta | undefined> {
  let text: string;
  try {
    text = await readFile(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw new LeaseLogError("failed", `${path} can't be read`, { cause: error });
  }
  const { version, ...meta } = parseCheckedMeta(text, path) as Record<string, unknown> & Meta;
  if (typeof version === "number" && version > VERSION)
    throw new LeaseLogError("corrupt", `${path} is of a newer version: run that version, or empty the folder`);
  if (version !== VERSION || !Number.isInteger(meta.epochSeen) || typeof meta.freshDataId !== "string")
    throw corrupt({ file: path, problem: "it lacks a field" });
  return { ...meta, dataId: meta.dataId, inSync: meta.inSync };
}

export const metaIfReadable = (dir: string): Promise<Meta | undefined> =>
  readMeta(join(dir, "meta.json")).catch((error: unknown) => (damageIn(error) ? undefined : Promise.reject(error)));

/** After a downgrade, an earlier version copies the checksum along while it changes the rest. Only those indent. */
const STALE_CHECKSUM = /,\n {2}"checksum": "\w+"/;

function parseCheckedMeta(text: string, path: string): Record<string, unknown> {
  try {
    return parseCheckedJson(text.replace(STALE_CHECKSUM, ""), path);
  } catch (error) {
    throw corrupt((error as DamageError).damage);
  }
}

export async function writeMeta(path: string, meta: Meta): Promise<void> {
  await makeFolderDurably(dirname(path));
  await replaceFile(path, [Buffer.from(`${checkedJson({ version: VERSION, ...meta })}\n`)]);
}
