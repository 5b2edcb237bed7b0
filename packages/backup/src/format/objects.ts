/** What the formats share: checksums that bind an object to its name, and bounded reading. */
import { createHash } from "node:crypto";
import type { Chunks } from "../destination/types.ts";
import { BackupError } from "../errors.ts";

export const FORMAT_VERSION = 1;
export const noBytes = new Uint8Array();

export const damaged = (key: string, problem: string): BackupError =>
  new BackupError("damaged", `The object ${key} is damaged: ${problem}.`);

export const wrongChecksum = (key: string): BackupError =>
  damaged(key, "its checksum is wrong, so it was truncated, altered or swapped with another");

export function checksum(key: string, ...parts: readonly (Uint8Array | string)[]): Buffer {
  const hash = createHash("sha256").update(`${key}\n`);
  for (const part of parts) hash.update(part);
  return hash.digest();
}

export function checkVersion(key: string, version: unknown): void {
  if (version === FORMAT_VERSION) return;
  throw new BackupError(
    "refused",
    `The object ${key} has a format that this release can't read. Use the release that wrote it, or a later one.`,
  );
}

export async function readWhole(key: string, content: Chunks, maxBytes: number): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const chunk of content) {
    sizeBytes += chunk.length;
    if (sizeBytes > maxBytes) throw damaged(key, `it has more than ${maxBytes} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

export async function* chunksOf(bytes: Uint8Array): Chunks {
  yield bytes;
}
