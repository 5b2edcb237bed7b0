/** Damages the files of a data folder as bad disks do, for seeded tests. */
import {
  closeSync,
  cpSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";

/** `Random` of `@coracle/sim` fits. */
interface Dice {
  int(below: number): number;
}

const BLOCK_BYTES = 4096;

/** `at` is in a block that holds data. */
const DAMAGES = {
  "bit-flip": (file: string, bytes: Buffer, at: number, random: Dice) =>
    overwrite(file, at, Buffer.of(bytes.readUInt8(at) ^ (1 << random.int(8)))),
  "zeroed-block": (file: string, bytes: Buffer, at: number) => {
    const start = at - (at % BLOCK_BYTES);
    overwrite(file, start, Buffer.alloc(Math.min(BLOCK_BYTES, bytes.length - start)));
  },
  "cut-file": (file: string, _: Buffer, at: number) => truncateSync(file, at),
  "deleted-file": (file: string) => rmSync(file),
};

export type FileDamage = keyof typeof DAMAGES;
export const FILE_DAMAGES = Object.keys(DAMAGES) as readonly FileDamage[];

/** The seeds of a damage test: `DAMAGE_SEEDS` of them, from `DAMAGE_FIRST_SEED` on. */
export function damageSeeds(defaultCount: number): number[] {
  const { DAMAGE_SEEDS = defaultCount, DAMAGE_FIRST_SEED = 1 } = process.env;
  return Array.from({ length: Number(DAMAGE_SEEDS) }, (_, i) => Number(DAMAGE_FIRST_SEED) + i);
}

/** The paths of all files below `dir` that are neither empty nor in quarantine, sorted. */
export const dataFiles = (dir: string): string[] =>
  readdirSync(dir, { recursive: true, encoding: "utf8" })
    .filter((name) => !name.split("/").includes("quarantine"))
    .map((name) => join(dir, name))
    .filter((path) => {
      const stats = statSync(path, { throwIfNoEntry: false });
      return stats?.isFile() && stats.size > 0;
    })
    .sort();

/** Damages a file that is not empty, in place, and avoids preallocated zeros. Returns the offset. */
export function damageFile(file: string, kind: FileDamage, random: Dice): number {
  const bytes = readFileSync(file);
  const at = offsetOfData(bytes, random);
  DAMAGES[kind](file, bytes, at, random);
  return at;
}

/** Makes `to` a copy of `from`, as taking or restoring a volume snapshot does. Nothing may write to either meanwhile. */
export function copyVolume(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  cpSync(from, to, { recursive: true, filter: (path) => !statSync(path).isSocket() });
}

/** Any byte of a word that is not all zeros, so that the high bytes of numbers are hit too. */
function offsetOfData(bytes: Buffer, random: Dice): number {
  const words: number[] = [];
  for (let at = 0; at + 8 <= bytes.length; at += 8)
    if (bytes.readInt32LE(at) | bytes.readInt32LE(at + 4)) words.push(at);
  return words.length === 0 ? random.int(bytes.length) : (words[random.int(words.length)] as number) + random.int(8);
}

function overwrite(file: string, at: number, bytes: Buffer): void {
  const descriptor = openSync(file, "r+");
  writeSync(descriptor, bytes, 0, bytes.length, at);
  closeSync(descriptor);
}
