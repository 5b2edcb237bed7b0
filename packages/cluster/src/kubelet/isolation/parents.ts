/**
 * Without a mount namespace, mount paths are only rewritten in a container's command and environment. But a program may
 * be given the folder above its mounts, such as `--home /mnt/app` for `/mnt/app/config` and `/mnt/app/data`. If the
 * machine has no such folder, the container gets one with links to the volumes.
 */
import { existsSync } from "node:fs";
import { mkdir, rm, symlink } from "node:fs/promises";
import { dirname } from "node:path";
import type { Mount } from "./types.ts";

/** Recreates these parent folders, and returns them as mounts. `hostPathOf` gives the host location of each. */
export async function linkParents(mounts: readonly Mount[], hostPathOf: (path: string) => string): Promise<Mount[]> {
  const parents = new Map<string, Mount>();
  for (const { mountPath, hostPath } of mounts) {
    const isNested = mounts.some((other) => mountPath.startsWith(`${other.mountPath}/`));
    const top = isNested ? undefined : topMissingParent(mountPath);
    if (top === undefined) continue;
    const folder = hostPathOf(top);
    if (!parents.has(top)) await rm(folder, { recursive: true, force: true });
    parents.set(top, { mountPath: top, hostPath: folder, isReadOnly: false, isFile: false });
    const link = folder + mountPath.slice(top.length);
    await mkdir(dirname(link), { recursive: true });
    await symlink(hostPath, link);
  }
  return [...parents.values()];
}

function topMissingParent(path: string): string | undefined {
  const parent = dirname(path);
  return existsSync(parent) ? undefined : (topMissingParent(parent) ?? parent);
}
