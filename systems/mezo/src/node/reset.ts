/**
 * Resets a node to the genesis but keeps its record of what it signed last, because earlier signatures stay valid even
 * if the data is deleted.
 */
import { readdir, rm } from "node:fs/promises";
import { dirname, join, sep } from "node:path";
import { LOCK_FILE, lockFolder } from "@coracle/wal";
import { codeOf, MezoError } from "../errors.ts";
import { readJson } from "../files.ts";

export interface NodeFiles {
  readonly data: string;
  readonly signState: string;
  readonly nodeKey?: string;
  readonly validatorKey?: string;
}

/**
 * Returns the height up to which the validator will not sign. Rejects with MezoError `exists` if a node is using the
 * data.
 */
export async function resetNode({ data, signState, nodeKey, validatorKey }: NodeFiles): Promise<number> {
  const unlock = await lockFolder(dirname(signState)).catch((error: unknown) => {
    if (codeOf(error) !== "locked") throw new MezoError("missing", `${dirname(signState)} is not there`);
    throw new MezoError("exists", `A node runs on ${data}. Stop it first; nothing was removed.`);
  });
  try {
    const keptPaths = [signState, nodeKey, validatorKey].filter((path) => path !== undefined);
    await removeAllExcept(data, keptPaths);
    const { height } = (await readJson(signState).catch(() => ({}))) as { readonly height?: string | number };
    return Number(height ?? 0);
  } finally {
    await unlock();
  }
}

async function removeAllExcept(dir: string, keptPaths: readonly string[]): Promise<void> {
  for (const entry of await readdir(dir, { withFileTypes: true })) {
    const path = join(dir, entry.name);
    if (keptPaths.includes(path) || [".lock", LOCK_FILE, "lost+found"].includes(entry.name)) continue;
    if (!keptPaths.some((kept) => kept.startsWith(path + sep))) await rm(path, { recursive: true });
    else if (entry.isDirectory()) await removeAllExcept(path, keptPaths);
  }
}
