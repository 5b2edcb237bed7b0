/** Space on the disk that holds a folder. The functions fail like `statfs`. */
import { type StatsFs, statfsSync } from "node:fs";
import { readdir, stat, statfs } from "node:fs/promises";
import { join } from "node:path";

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

/** The bytes of all files in a folder and below it. One that is deleted meanwhile counts as empty. */
export async function sizeOfFolder(dir: string): Promise<number> {
  const names = await readdir(dir, { recursive: true });
  const files = await Promise.all(names.map((name) => stat(join(dir, name)).catch(() => undefined)));
  return files.reduce((sum, file) => sum + (file?.isFile() ? file.size : 0), 0);
}
