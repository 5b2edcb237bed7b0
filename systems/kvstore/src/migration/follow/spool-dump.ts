/**
 * The spool's file for a dump: blocks of `crc32 u32 | length u32 | bytes`, of which the last is empty. Each checksum
 * continues the one before. The dump's own checksum is optional, and comes only after its keys are in the store.
 */
import { open } from "node:fs/promises";
import { crc32 } from "node:zlib";
import { replaceFile } from "@coracle/base/files";
import { EMPTY } from "../../buffers.ts";
import { TryCopyAnew } from "./failures.ts";

const CHECKSUM_BYTES = 4;
const HEADER_BYTES = 8;
const MAX_BLOCK_BYTES = 64 * 1024;

export const saveDump = (path: string, chunks: AsyncIterable<Buffer>): Promise<void> =>
  replaceFile(path, blocksOf(chunks));

async function* blocksOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let checksum = 0;
  const blockOf = (bytes: Buffer): Buffer => {
    const block = Buffer.concat([Buffer.alloc(HEADER_BYTES), bytes]);
    block.writeUInt32LE(bytes.length, CHECKSUM_BYTES);
    checksum = crc32(block.subarray(CHECKSUM_BYTES), checksum);
    block.writeUInt32LE(checksum);
    return block;
  };
  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length; at += MAX_BLOCK_BYTES) yield blockOf(chunk.subarray(at, at + MAX_BLOCK_BYTES));
  yield blockOf(EMPTY);
}

/** Yields only bytes that it has checked. Rejects with `TryCopyAnew` at any others. */
export async function* readDump(path: string): AsyncGenerator<Buffer> {
  await using file = await open(path);
  const damaged = () => new TryCopyAnew(`the dump in ${path} is damaged`);
  const read = async (length: number): Promise<Buffer> => {
    if (length > MAX_BLOCK_BYTES) throw damaged();
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, null);
    if (bytesRead < length) throw damaged();
    return buffer;
  };
  for (let checksum = 0; ;) {
    const header = await read(HEADER_BYTES);
    const bytes = await read(header.readUInt32LE(CHECKSUM_BYTES));
    checksum = crc32(Buffer.concat([header.subarray(CHECKSUM_BYTES), bytes]), checksum);
    if (checksum !== header.readUInt32LE()) throw damaged();
    if (bytes.length === 0) return;
    yield bytes;
  }
}
