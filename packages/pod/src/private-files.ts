/** File permissions that keep data, backups and keys private to the user who runs the program. */
import { chmod, mkdir, stat } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, resolve } from "node:path";

type Environment = Readonly<Record<string, string | undefined>>;

const STICKY_BIT = 0o1000;

/**
 * Makes files and folders that this process creates from now on inaccessible to other users. In Kubernetes the group
 * keeps its access: a volume belongs to a group (`fsGroup`), and the user id may differ between two pods. Call this
 * first in a program.
 */
export function setPrivateUmask(env: Environment = process.env): void {
  process.umask(env.KUBERNETES_SERVICE_HOST ? 0o007 : 0o077);
}

/**
 * Creates the folder, or removes other users' access to an existing one; without access to it, nobody reaches anything
 * below it. Leaves folders alone that belong to another user or are shared on purpose: volumes in Kubernetes, the home
 * folder, the root, folders like `/tmp`.
 */
export async function privateFolder(path: string, env: Environment = process.env): Promise<void> {
  const made = await mkdir(path, { recursive: true, mode: env.KUBERNETES_SERVICE_HOST ? 0o770 : 0o700 });
  if (made !== undefined || env.KUBERNETES_SERVICE_HOST) return;
  const full = resolve(path);
  if (full === homeFolder() || full === dirname(full)) return;
  const { mode, uid } = await stat(full);
  const isOwn = uid === process.getuid?.();
  if (isOwn && (mode & STICKY_BIT) === 0 && (mode & 0o077) !== 0) await chmod(full, mode & 0o700);
}

/** A user without a passwd entry has no home folder, unless HOME is set. Some clusters run pods as such users. */
function homeFolder(): string | undefined {
  try {
    return homedir();
  } catch {
    return undefined;
  }
}

/** @deprecated Use `setPrivateUmask`. */
export const closeToOthers = setPrivateUmask;
