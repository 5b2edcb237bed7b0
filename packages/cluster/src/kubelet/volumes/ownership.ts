/** Who owns the files of a volume. With fsGroup, they belong to the pod's group, and so do new ones. */
import { chmod, lchown, lstat, readdir } from "node:fs/promises";
import { join } from "node:path";

const SETGID = 0o2000;

/** What owner and group may do with the files: read them, and write to those of volumes that containers can write to. */
const fileAccess = { readable: 0o440, writable: 0o660 } as const;

/**
 * Gives everything below `folder` to the group. Only works as root; otherwise nothing changes.
 * With `onMismatch`, does nothing if the folder already belongs to the group. This is Kubernetes' `OnRootMismatch`,
 * which avoids walking through a large volume at every start.
 */
export async function applyFsGroup(
  folder: string,
  group: number | undefined,
  when: "always" | "onMismatch",
  access: keyof typeof fileAccess = "writable",
): Promise<void> {
  if (group === undefined || process.getuid?.() !== 0) return;
  const { gid, mode } = await lstat(folder);
  if (when === "onMismatch" && gid === group && (mode & SETGID) !== 0) return;
  for (const entry of await readdir(folder, { recursive: true }))
    await chownToGroup(join(folder, entry), group, fileAccess[access]);
  await chownToGroup(folder, group, fileAccess[access]);
}

async function chownToGroup(path: string, group: number, mask: number): Promise<void> {
  const info = await lstat(path);
  await lchown(path, info.uid, group).catch((error: NodeJS.ErrnoException) => {
    // The root of a user namespace only has the groups that are mapped there.
    if (error.code !== "EINVAL") throw error;
  });
  if (info.isDirectory()) await chmod(path, (info.mode & 0o777) | mask | 0o110 | SETGID);
  else if (info.isFile()) await chmod(path, (info.mode & 0o777) | mask);
}

/**
 * Gives root's files below `folder` to a user. A container runs as root in its user's place under the isolation `plain`,
 * and wherever that user can't read the program. What it wrote then must still open once it runs as that user.
 */
export async function adoptRootFiles(folder: string, uid: number): Promise<void> {
  for (const name of (await readdir(folder).catch(ifRemoved)) ?? []) {
    const path = join(folder, name);
    const info = await lstat(path).catch(ifRemoved);
    if (info?.uid === 0) await lchown(path, uid, info.gid).catch(ifRemoved);
    if (info?.isDirectory()) await adoptRootFiles(path, uid);
  }
}

/** Other containers may be using the volume. */
function ifRemoved(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}
