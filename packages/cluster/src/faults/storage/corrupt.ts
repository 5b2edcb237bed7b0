/** Flips a bit of a file, or takes its end away. The same random numbers and the same files give the same damage. */
import { type FileHandle, open } from "node:fs/promises";
import type { FileDamage } from "../../machinery/fault-spec/api.ts";
import { ifMissing, matcherOf, openToChange, type TreeEntry } from "./tree.ts";

/** Damage to these would test nothing: locks, drafts, what a repair has set aside, and LevelDB's messages. */
const holdsNoData = matcherOf([
  ...["*.lock", "*-lock", "lock", "LOCK", "lock.mdb", "*.pid"],
  ...["*.new", "*.tmp", "quarantine", "lost+found", "LOG", "LOG.old"],
]);

const CHUNK_BYTES = 64 << 10;
const MAX_LOST_BYTES = 64 << 10;
const zeros = Buffer.alloc(CHUNK_BYTES);

export interface DataFile extends TreeEntry {
  /** Without the zeros at its end, which logs preallocate. At least 1. */
  readonly dataBytes: number;
}

export type Corruption = (file: DataFile, random: () => number) => Promise<FileDamage>;

export async function findDataFiles(entries: readonly TreeEntry[]): Promise<DataFile[]> {
  const files: DataFile[] = [];
  for (const entry of entries.filter(({ name, stats }) => stats.isFile() && !holdsNoData(name))) {
    await using handle = await open(entry.hostPath).catch(ifMissing);
    const dataBytes = handle ? await endOfData(handle, Number(entry.stats.size)) : 0;
    if (dataBytes > 0) files.push({ ...entry, dataBytes });
  }
  return files;
}

/** As on a disk, a file's chance grows with its size. */
export function chooseFile(files: readonly DataFile[], random: () => number): DataFile | undefined {
  let rest = random() * files.reduce((sum, { dataBytes }) => sum + dataBytes, 0);
  return files.find(({ dataBytes }) => {
    rest -= dataBytes;
    return rest < 0;
  });
}

/** Hits a byte that is not zero, since databases have much unused space between their rows. */
export const flipBit: Corruption = async ({ name, hostPath, dataBytes }, random) => {
  await using handle = await openToChange(hostPath);
  const offset = ((await endOfData(handle, 1 + Math.floor(random() * dataBytes))) || dataBytes) - 1;
  const bit = Math.floor(random() * 8);
  const { buffer } = await handle.read(Buffer.alloc(1), 0, 1, offset);
  await handle.write(Buffer.of(buffer.readUInt8() ^ (1 << bit)), 0, 1, offset);
  return { file: name, offset, change: `bit ${bit} flipped` };
};

/** Takes up to half of the data. A preallocated file keeps its size, as if the last writes had never arrived. */
export const cutTail: Corruption = async ({ name, hostPath, dataBytes, stats }, random) => {
  const lostBytes = 1 + Math.floor(random() * Math.min(dataBytes / 2, MAX_LOST_BYTES));
  const offset = dataBytes - lostBytes;
  const isPreallocated = stats.size > dataBytes;
  await using handle = await openToChange(hostPath);
  await (isPreallocated ? handle.write(Buffer.alloc(lostBytes), 0, lostBytes, offset) : handle.truncate(offset));
  return { file: name, offset, change: `the last ${lostBytes} bytes ${isPreallocated ? "zeroed" : "cut off"}` };
};

/** The offset after the last byte before `limit` that is not zero; 0 if there is none. */
async function endOfData(handle: FileHandle, limit: number): Promise<number> {
  const buffer = Buffer.alloc(CHUNK_BYTES);
  for (let end = limit; end > 0; end -= CHUNK_BYTES) {
    const start = Math.max(0, end - CHUNK_BYTES);
    const chunk = buffer.subarray(0, (await handle.read(buffer, 0, end - start, start)).bytesRead);
    if (!chunk.equals(zeros.subarray(0, chunk.length))) return start + chunk.findLastIndex((byte) => byte !== 0) + 1;
  }
  return 0;
}
