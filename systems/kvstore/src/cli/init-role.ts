/**
 * The init container: writes the role that MASTER_ORDINAL gives this pod to its log and to a file. The role is only a
 * first guess: once the pod runs, the Lease decides.
 */
import { chmod, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { podIdentity } from "@coracle/pod";
import { readOrdinal } from "../node/ordinal.ts";

export type InitialRole = "MASTER" | "REPLICA";

/** Writes `<dir>/role`. Returns the role and the reason. */
export async function initRole(
  dir: string,
  env: NodeJS.ProcessEnv = process.env,
): Promise<{ role: InitialRole; reason: string }> {
  const { ordinal, name } = podIdentity(env);
  const masterOrdinal = await readOrdinal(env, (path) => readFile(path, "utf8"));
  const role: InitialRole = ordinal !== undefined && ordinal === masterOrdinal ? "MASTER" : "REPLICA";
  await mkdir(dir, { recursive: true });
  await writeFile(join(dir, "role"), `${role}\n`);
  // Other containers with other users must be able to read it.
  await chmod(join(dir, "role"), 0o644);
  return { role, reason: `pod ${name}, MASTER_ORDINAL ${masterOrdinal ?? "not set"}` };
}
