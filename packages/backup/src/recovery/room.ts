/** Checks before the first byte that a backup can be rebuilt. What the log adds to the base backups is not known by then. */
import { stat } from "node:fs/promises";
import { formatBytes } from "@coracle/base";
import { freeBytesOn } from "@coracle/base/disk";
import { type Route, sizeOf } from "../catalogue/coverage.ts";
import { BackupError } from "../errors.ts";
import type { BackupSystem } from "../source.ts";

export interface RebuildPlaces {
  readonly scratch: string;
  readonly folder: string;
  readonly readerRoomBytes?: number | undefined;
}

/** Rejects with `full`. */
export async function checkRoomToRebuild(
  { scratchCopies = 0 }: BackupSystem,
  routes: readonly Route[],
  { scratch, folder, readerRoomBytes = Infinity }: RebuildPlaces,
): Promise<void> {
  const sizeBytes = sizeOf(...routes.map(({ base }) => base));
  const isOneDisk = (await stat(scratch)).dev === (await stat(folder)).dev;
  const needs = [
    [`in ${scratch}`, scratchCopies + (isOneDisk ? 1 : 0), await freeBytesOn(scratch)],
    [`in ${folder}`, 1, await freeBytesOn(folder)],
    ["on your machine", 1, readerRoomBytes],
  ] as const;
  for (const [where, copies, freeBytes] of needs)
    if (copies * sizeBytes > freeBytes)
      throw new BackupError(
        "full",
        `Rebuilding the backup needs about ${formatBytes(copies * sizeBytes)} ${where}, and ${formatBytes(freeBytes)} are free. Nothing was changed. ` +
          "Make room, or name a larger disk: BACKUP_SCRATCH for the agent, CORACLE_HOME for coracle.",
      );
}
