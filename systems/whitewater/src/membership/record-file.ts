/**
 * Stores a pod's bootstrap state in `membership.json`: its disk's id, its cluster, and its promise and vote in the
 * Paxos run that chooses the first Raft members. The file is replaced atomically and synced.
 */
import { randomBytes } from "node:crypto";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@coracle/base/files";
import { systemCode, WhitewaterError } from "../errors.ts";
import { parseRecord } from "./parse.ts";
import { type BootstrapState, NO_BALLOT } from "./types.ts";

const FILE = "membership.json";

/** 16 hex digits, like members' ids. */
export const newDiskId = (): string => randomBytes(8).toString("hex");

/**
 * Reads the record of the disk at `dir`, or makes a new one if there is none. Rejects with `corrupt` if it can't be
 * understood.
 */
export async function readRecord(dir: string): Promise<BootstrapState> {
  const path = join(dir, FILE);
  const text = await readFile(path, "utf8").catch((error: unknown) => {
    if (systemCode(error) === "ENOENT") return undefined;
    throw error;
  });
  if (text !== undefined) return parseFile(path, text);
  const record: BootstrapState = { disk: newDiskId(), promised: NO_BALLOT };
  await mkdir(dir, { recursive: true });
  await writeRecord(dir, record);
  return record;
}

function parseFile(path: string, text: string): BootstrapState {
  try {
    return parseRecord(JSON.parse(text));
  } catch (cause) {
    throw new WhitewaterError(
      "corrupt",
      `${path} is damaged, so this pod does not know which cluster it belongs to, and does not start. ` +
        "Restore the file, or empty the data folder: the pod then joins its peers with an empty disk.",
      { cause },
    );
  }
}

/** Resolves once `record` would survive a crash. */
export const writeRecord = (dir: string, record: BootstrapState): Promise<void> =>
  replaceFile(join(dir, FILE), `${JSON.stringify(record, undefined, 2)}\n`);
