/** Turns LMDB's various errors into ones that say clearly that the disk is full. */
import { diskSpaceSync } from "@coracle/base/disk";
import { KvStoreError, messageOf, systemCode } from "../../errors.ts";

const NO_SPACE = /No space left on device|MDB_MAP_FULL|ENOSPC/;
/**
 * LMDB's message when the disk accepted only some of its pages. This happens while the disk still has a little room.
 */
const SHORT_WRITE = /Input\/output error/;
export const NEARLY_FULL_BYTES = 1024 * 1024;

/** Turns an error of LMDB into one that says what to do. Returns any other error unchanged. */
export function asDiskError(error: unknown, dir: string): unknown {
  if (error instanceof KvStoreError) return error;
  const message = messageOf(error);
  if (systemCode(error) === "ENOSPC" || NO_SPACE.test(message)) return diskFull(dir, error);
  if (SHORT_WRITE.test(message) && isNearlyFull(dir)) return diskFull(dir, error);
  return error;
}

export const isNearlyFull = (dir: string): boolean => diskSpaceSync(dir).freeBytes < NEARLY_FULL_BYTES;

export const diskFull = (dir: string, cause?: unknown): KvStoreError =>
  new KvStoreError(
    "disk-full",
    `The disk that holds ${dir} is full. Nothing of this write was stored and everything stored before is safe. ` +
      "Delete keys or enlarge the volume; writes go on by themselves then.",
    { cause },
  );
