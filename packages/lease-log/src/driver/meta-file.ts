/**
 * Reads and writes the meta file: a member's cluster id, highest epoch and last known in-sync set. It is replaced as a
 * whole, and is durable together with its folder when `writeMeta` resolves.
 *
 * A replica with a full disk must still be able to say that it is full, and to mark its data incomplete before it
 * installs a snapshot. So the file is written in a way that needs no extra space.
 */
import { mkdir, readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { replaceFile } from "@coracle/wal";
import type { Meta } from "../core/types.ts";
import { LeaseLogError } from "../errors.ts";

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
  const meta = parse(text);
  if (!meta) throw new LeaseLogError("corrupt", `${path} is corrupt: empty the folder to copy from the primary`);
  return meta;
}

function parse(text: string): Meta | undefined {
  try {
    const { version, ...meta } = JSON.parse(text) as Record<string, unknown> & Meta;
    const isMeta = version === VERSION && Number.isInteger(meta.epochSeen) && typeof meta.freshDataId === "string";
    return isMeta ? { ...meta, dataId: meta.dataId, inSync: meta.inSync } : undefined;
  } catch {
    return undefined;
  }
}

export async function writeMeta(path: string, meta: Meta): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await replaceFile(path, [Buffer.from(`${JSON.stringify({ version: VERSION, ...meta }, undefined, 2)}\n`)]);
}
