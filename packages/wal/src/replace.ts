/** Atomic, durable replacement of whole files. */
import { type FileHandle, link, open, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";

/**
 * Replaces a file as a whole: at any moment, even after a power failure, there is either the old or the new one.
 * Resolves with the new size once the new file is durable.
 *
 * The replaced file is kept, and the next one is written over it. So even on a full disk, a file can be replaced by one
 * that is not longer. This helps callers that must write something before they can free space.
 */
export async function replaceFile(path: string, chunks: Iterable<Uint8Array>): Promise<number> {
  const [next, old] = [`${path}.new`, `${path}.old`];
  const size = await overwrite(next, chunks);
  // This fails on file systems without links, and for the first file, which replaces none. The next file then needs new
  // space.
  const isKept = await linkOver(path, old).then(
    () => true,
    () => false,
  );
  await rename(next, path);
  await syncFolder(dirname(path));
  // Don't rename earlier: until the folder is synced, it may name the old file again after a power failure, so the old
  // file must not be overwritten.
  if (isKept) await rename(old, next);
  return size;
}

/** Only a crash leaves a file at `name`, so it is not looked for first. */
const linkOver = (path: string, name: string): Promise<void> =>
  link(path, name).catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== "EEXIST") throw error;
    await rm(name, { force: true });
    await link(path, name);
  });

/**
 * Reserves space, so that the next `replaceFile` can write a file of this size. Gives back what is reserved beyond
 * that. If the disk is too full, rejects and takes nothing. Don't call it while a `replaceFile` is under way.
 */
export async function reserveRoomFor(path: string, sizeBytes: number): Promise<void> {
  await using(await openSpare(`${path}.new`), async (file) => {
    const { size } = await file.stat();
    if (size >= sizeBytes) return file.truncate(sizeBytes);
    await truncateOnFailure(file, size, async () => {
      for (let end = size; end < sizeBytes;)
        end += (await file.write(zeros, 0, Math.min(zeros.length, sizeBytes - end), end)).bytesWritten;
    });
  });
}

const zeros = Buffer.alloc(64 << 10);

/** If `write` fails, shrinks the file to its former size, so that no extra space is taken. */
async function truncateOnFailure(file: FileHandle, sizeBytes: number, write: () => Promise<void>): Promise<void> {
  try {
    await write();
  } catch (error) {
    await file.truncate(sizeBytes);
    throw error;
  }
}

async function overwrite(path: string, chunks: Iterable<Uint8Array>): Promise<number> {
  let size = 0;
  await using(await openSpare(path), async (file) => {
    const { size: before } = await file.stat();
    await truncateOnFailure(file, before, async () => {
      for (const chunk of chunks) {
        await file.writeFile(chunk);
        size += chunk.length;
      }
    });
    if (size < before) await file.truncate(size);
    await file.sync();
  });
  return size;
}

const openSpare = (path: string): Promise<FileHandle> =>
  open(path, "r+").catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return open(path, "w", 0o600);
    throw error;
  });

export async function syncFolder(dir: string): Promise<void> {
  await using(await open(dir, "r"), (folder) => folder.sync());
}

async function using(file: FileHandle, task: (file: FileHandle) => Promise<void>): Promise<void> {
  try {
    await task(file);
  } finally {
    await file.close();
  }
}
