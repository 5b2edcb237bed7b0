/** The room that a member has for a restore, which holds the old and the new keys at once. */

import { usedBytesOf } from "../store/lmdb/pages.ts";
import { type DiskRoom, shortfallOf } from "../store/writer/disk-guard.ts";
import type { Backend } from "./backend.ts";

export interface RestoreRoom extends DiskRoom {
  /** What the present keys take in the data file. */
  readonly liveBytes: number;
}

type Member = Pick<Backend, "disk" | "store">;

export function restoreRoomOf({ disk, store }: Member): RestoreRoom {
  const { availableBytes = disk.freeBytes, volumeBytes = disk.freeBytes } = disk.room ?? {};
  const { stagingBytes, use } = store;
  return { availableBytes: availableBytes + stagingBytes, volumeBytes, liveBytes: usedBytesOf(use) - stagingBytes };
}

/** More than a restore adds to its estimate (backup/content-size.ts), so that the warning comes before the refusal. */
const MARGIN = 1.1;

/** For a backup of the present keys. */
export function restoreShortfallOf(member: Member): number {
  const room = restoreRoomOf(member);
  return shortfallOf(room, MARGIN * room.liveBytes);
}
