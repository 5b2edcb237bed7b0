/** The host folders that hold the data of provisioned PersistentVolumes. */
import { chmod, mkdir, rm } from "node:fs/promises";
import { basename, join, resolve, sep } from "node:path";
import type { PersistentVolume } from "kubernetes-types/core/v1.js";
import { StatusError } from "../../machinery/errors.ts";
import { type Claim, PROVISIONED_BY, volumeNameOf } from "./binding.ts";
import { PROVISIONER } from "./classes.ts";

/** The folder of a claim's volume. Its name shows to which claim it belongs. */
export const folderOf = (volumesDir: string, claim: Claim) =>
  join(volumesDir, `${volumeNameOf(claim)}_${claim.metadata.namespace}_${claim.metadata.name}`);

/**
 * Where the data of a volume is now. Provisioned volumes move with the cluster's folder. But their objects can't be
 * changed, so they still contain the original path.
 */
export function pathOf(volumesDir: string, { metadata, spec }: PersistentVolume): string | undefined {
  const path = spec?.hostPath?.path ?? spec?.local?.path;
  const isOurs = metadata?.annotations?.[PROVISIONED_BY] === PROVISIONER;
  return path !== undefined && isOurs ? join(volumesDir, basename(path)) : path;
}

/** Everybody may write to the folder, since the processes of a pod can run as any user. */
export async function makeFolder(path: string): Promise<void> {
  await mkdir(path, { recursive: true });
  await chmod(path, 0o777);
}

/**
 * Removes the data of a provisioned volume. Refuses any folder outside `volumesDir`, whatever the PersistentVolume
 * says.
 */
export async function removeFolder(volumesDir: string, path: string): Promise<void> {
  const target = resolve(path);
  if (!target.startsWith(resolve(volumesDir) + sep))
    throw new StatusError("Forbidden", `${path} is not under ${volumesDir}; remove it by hand`);
  await rm(target, { recursive: true, force: true });
}
