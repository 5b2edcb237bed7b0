/** Damages chosen bytes of LMDB's file in place, so that a process that has mapped it sees them. */
import { closeSync, openSync, readFileSync, readSync, writeSync } from "node:fs";

/** LMDB takes the system's page size. */
export const PAGE_BYTES = process.platform === "darwin" && process.arch === "arm64" ? 16_384 : 4096;
const FLAGS = { branch: 1, leaf: 2, overflow: 4 };

/** The offset of the newest page of this kind that has the text among its rows. */
export function pageWith(path: string, kind: keyof typeof FLAGS, text: string | Buffer): number {
  const bytes = readFileSync(path);
  const rowsOf = (at: number) => bytes.subarray(at + 24 + bytes.readUInt16LE(at + 22), at + PAGE_BYTES);
  const [page] = Array.from({ length: bytes.length / PAGE_BYTES }, (_, number) => number * PAGE_BYTES)
    .filter((at) => bytes[at + 18] === FLAGS[kind] && rowsOf(at).includes(text))
    .sort((a, b) => bytes.readUInt32LE(b + 8) - bytes.readUInt32LE(a + 8));
  if (page === undefined) throw new RangeError(`No ${kind} page has ${text}.`);
  return page;
}

export function flipBits(path: string, offset: number, mask = 1): void {
  const file = openSync(path, "r+");
  const byte = Buffer.alloc(1);
  readSync(file, byte, 0, 1, offset);
  writeSync(file, Buffer.of(byte.readUInt8() ^ mask), 0, 1, offset);
  closeSync(file);
}

/** Flips a bit `offset` bytes after the start of the text in its leaf. */
export function flipInRow(path: string, text: string | Buffer, offset = 0): void {
  flipBits(path, readFileSync(path).lastIndexOf(text, pageWith(path, "leaf", text) + PAGE_BYTES) + offset);
}

/** Lowers the count of rows of the leaf with this text by one. LMDB then misses a row without an error. */
export function hideRow(path: string, text: string): void {
  const offset = pageWith(path, "leaf", text) + 20;
  const pointerBytes = readFileSync(path).readUInt8(offset);
  flipBits(path, offset, pointerBytes ^ (pointerBytes - 2));
}
