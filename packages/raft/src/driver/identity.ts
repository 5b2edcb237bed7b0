/**
 * Records in `member.json` which member a data folder belongs to. A folder of another member or cluster is refused,
 * because its votes and its log would be mistaken for this member's.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { codeOf } from "@coracle/base";
import { replaceFile } from "@coracle/base/files";
import { RaftError } from "../errors.ts";

interface Identity {
  readonly id: string;
  readonly clusterId: string;
}

const VERSION = 1;

/**
 * Whether the folder already belongs to this member; false if it belongs to nobody. Throws RaftError `wrong-cluster` or
 * `corrupt`.
 */
export async function isOwnFolder(dir: string, { id, clusterId }: Identity): Promise<boolean> {
  const path = join(dir, "member.json");
  const found = await readIdentity(path);
  if (!found) return false;
  if (found.clusterId !== clusterId)
    throw new RaftError(
      "wrong-cluster",
      `${dir} holds data of cluster ${found.clusterId}, not of ${clusterId}: mount the right volume`,
    );
  if (found.id !== id)
    throw new RaftError(
      "wrong-cluster",
      `${dir} holds the data of member ${found.id}, not of ${id}: mount the right volume`,
    );
  return true;
}

/** Call this last, once log and membership are durable: a folder without this file is treated as empty. */
export async function claimFolder(dir: string, { id, clusterId }: Identity): Promise<void> {
  const text = `${JSON.stringify({ version: VERSION, id, clusterId })}\n`;
  await replaceFile(join(dir, "member.json"), text);
}

async function readIdentity(path: string): Promise<Identity | undefined> {
  try {
    const { version, id, clusterId } = JSON.parse(await readFile(path, "utf8")) as Record<string, unknown>;
    if (version === VERSION && typeof id === "string" && typeof clusterId === "string") return { id, clusterId };
  } catch (cause) {
    if (codeOf(cause) === "ENOENT") return undefined;
    throw new RaftError("corrupt", `${path} can't be read`, { cause });
  }
  throw new RaftError("corrupt", `${path} is corrupt`);
}
