/** What a log does when its files are deleted, moved or replaced while it is open. */
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Damage } from "@coracle/base/integrity";
import type { DurableEnd } from "./durable-end.ts";
import { corrupt } from "./errors.ts";
import type { FolderLock } from "./lock.ts";
import { syncFolder } from "./replace.ts";
import type { Segment } from "./segment.ts";

/** The default of `onMissing`. */
export function refuseMissing({ file, problem }: Damage): never {
  throw corrupt(file, problem);
}

/**
 * Copies the segments back from their open files. The mark comes first and the newest segment last, so that the next
 * open refuses a log whose rewrite was interrupted.
 */
export async function rewriteMissing(
  dir: string,
  lock: FolderLock,
  durableEnd: DurableEnd,
  durableIndex: number,
  segments: readonly Segment[],
): Promise<void> {
  await lock.renew();
  await durableEnd.recreate(dir, durableIndex);
  await syncFolder(dir);
  // An old copy of the folder may have taken its place.
  const own = new Set(segments.map(({ path }) => path));
  for (const name of await readdir(dir))
    if (name.endsWith(".wal") && !own.has(join(dir, name))) await rm(join(dir, name));
  for (const segment of segments) if (!segment.isInPlace()) await segment.rewrite();
}
