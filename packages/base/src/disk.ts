/** Space on the disk that holds a folder. The functions fail like `statfs`. */
import { type StatsFs, statfsSync } from "node:fs";
import { statfs } from "node:fs/promises";

export interface DiskSpace {
  /** Without the blocks that only root may use. */
  readonly freeBytes: number;
  readonly totalBytes: number;
}

const spaceIn = ({ bavail, blocks, bsize }: StatsFs): DiskSpace => ({
  freeBytes: bavail * bsize,
  totalBytes: blocks * bsize,
});

export const diskSpace = async (dir: string): Promise<DiskSpace> => spaceIn(await statfs(dir));

export const diskSpaceSync = (dir: string): DiskSpace => spaceIn(statfsSync(dir));

export const freeBytesOn = async (dir: string): Promise<number> => (await diskSpace(dir)).freeBytes;
