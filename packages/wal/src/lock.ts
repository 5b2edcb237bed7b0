/**
 * Locks a folder, so that only one process uses it. The lock is the kernel's, on a file in the folder: it holds between
 * containers that share the volume, a frozen owner keeps it, and a dead one loses it.
 *
 * @format all systems: `folder.lock`
 * An empty file that the kernel locks, so that only one process uses the folder.
 * @since 0.2.0: older releases ignore it. An older and a newer process lock each other out only if they share a network
 * namespace.
 */
import { constants, existsSync } from "node:fs";
import { type FileHandle, mkdir, open, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { codeOf, isNoSpace, messageOf } from "@coracle/base";
import { syncPath } from "@coracle/base/files";
import { locked } from "./errors.ts";
import { lockAmongNeighbours } from "./process-lock.ts";

/** In a locked folder, and in one whose owner was killed. Whoever empties a folder that it has locked must leave it. */
export const LOCK_FILE = "folder.lock";
const MAX_ATTEMPTS = 3;
const NO_ADD_ON =
  "fs-native-extensions does not load. It has no build for musl, as on Alpine: use an image with glibc, or let only one container mount the volume";

type Unlock = () => Promise<void>;

/** Node.js closes a handle that nobody refers to, which would release its lock. */
const held = new Set<FileHandle>();

/**
 * Resolves with the function that releases the lock. Rejects with WalError `locked` while another process uses the
 * folder.
 */
export async function lockFolder(dir: string): Promise<Unlock> {
  const unlockNeighbours = await lockAmongNeighbours(dir);
  try {
    const unlockFile = await lockFile(dir);
    let released: Promise<void> | undefined;
    return () => (released ??= unlockFile().finally(unlockNeighbours));
  } catch (error) {
    await unlockNeighbours();
    throw error;
  }
}

/** A lock for an owner that outlives the deletion of its folder. */
export class FolderLock {
  readonly #dir: string;
  #unlock: Unlock;

  private constructor(dir: string, unlock: Unlock) {
    this.#dir = dir;
    this.#unlock = unlock;
  }

  /** Rejects as `lockFolder` does. */
  static async take(dir: string): Promise<FolderLock> {
    return new FolderLock(dir, await lockFolder(dir));
  }

  /** Creates the folder if it is gone, and locks it again. Rejects with `locked` if another process was faster. */
  async renew(): Promise<void> {
    await mkdir(this.#dir, { recursive: true, mode: 0o700 });
    await syncPath(dirname(this.#dir));
    await this.#unlock();
    this.#unlock = await lockFolder(this.#dir);
  }

  release(): Promise<void> {
    return this.#unlock();
  }
}

async function lockFile(dir: string): Promise<Unlock> {
  const path = join(dir, LOCK_FILE);
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const file = await open(path, constants.O_RDWR | constants.O_CREAT, 0o660).catch((error: unknown) => {
      // A member must start on a full disk, to free space. Nobody holds a file that has yet to be created.
      if (!isNoSpace(error) || existsSync(path)) throw error;
      warnUnlocked(dir, error);
    });
    if (!file) return async () => {};
    // The last owner may have removed the file between our open and our lock.
    if ((await tryLock(file, dir)) && (await isAt(file, path))) {
      held.add(file);
      return () => release(file, path);
    }
    await file.close();
  }
  throw locked(dir, "another process, perhaps in another container");
}

/** Where the platform or the file system has no such locks, it warns and goes on with the lock among neighbours. */
async function tryLock(file: FileHandle, dir: string): Promise<boolean> {
  const addOn = await import("fs-native-extensions").catch((error: unknown) =>
    warnUnlocked(dir, `${NO_ADD_ON} (${messageOf(error).split("\n")[0]})`),
  );
  try {
    return addOn ? addOn.tryLock(file.fd) : true;
  } catch (error) {
    // POSIX allows this code, too, for a lock that another process has.
    if (codeOf(error) === "EACCES") return false;
    warnUnlocked(dir, error);
    return true;
  }
}

function warnUnlocked(dir: string, error: unknown): void {
  process.emitWarning(`${dir} is not locked against other containers: ${messageOf(error)}`);
}

async function isAt(file: FileHandle, path: string): Promise<boolean> {
  const named = await stat(path, { bigint: true }).catch(() => undefined);
  return named?.ino === (await file.stat({ bigint: true })).ino;
}

/** Removes the file, which the next owner may not be allowed to open if it is another user. */
async function release(file: FileHandle, path: string): Promise<void> {
  if (await isAt(file, path)) await rm(path).catch(() => {});
  held.delete(file);
  await file.close();
}
