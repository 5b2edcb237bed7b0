import { BackupError } from "../errors.ts";
import type { Chunks } from "./types.ts";

/**
 * Cloudflare R2 wants one size for all parts but the last, and a backup's size is not known in advance. So this alone
 * sets the largest object.
 */
const PART_BYTES = 44 << 20;
/**
 * @limit backups: parts in the upload of one backup file to a bucket. That is enough for a file of 429 GiB | the backup
 * fails. Add shards, or back up to a folder
 */
const MAX_PARTS = 10_000;

export interface Part {
  /** From 1. */
  readonly number: number;
  readonly bytes: Buffer;
  readonly isLast: boolean;
}

/** So many parts may be in use at once. Asking for one more overwrites the oldest. */
export const PARALLEL_PARTS = 2;

/** Cuts content into the parts of a multipart upload. Only empty content has an empty part. */
export async function* partsOf(content: Chunks, partBytes = PART_BYTES): AsyncGenerator<Part> {
  const buffers: Buffer[] = [];
  let number = 1;
  let filled = 0;
  // It grows with the content. A whole part for each second's small log object would keep the garbage collector busy.
  const buffer = (sizeBytes = filled): Buffer => {
    const old = buffers[number % PARALLEL_PARTS];
    if (old && old.length >= sizeBytes) return old;
    const grown = Buffer.allocUnsafeSlow(Math.min(partBytes, 8 * sizeBytes));
    old?.copy(grown, 0, 0, filled);
    buffers[number % PARALLEL_PARTS] = grown;
    return grown;
  };
  for await (let chunk of content) {
    while (filled + chunk.length > partBytes) {
      if (number === MAX_PARTS) throw tooLarge(partBytes);
      buffer(partBytes).set(chunk.subarray(0, partBytes - filled), filled);
      chunk = chunk.subarray(partBytes - filled);
      yield { number, bytes: buffer(), isLast: false };
      number++;
      filled = 0;
    }
    buffer(filled + chunk.length).set(chunk, filled);
    filled += chunk.length;
  }
  yield { number, bytes: buffer().subarray(0, filled), isLast: true };
}

const tooLarge = (partBytes: number): BackupError =>
  new BackupError(
    "refused",
    `A file of this backup exceeds ${Math.floor((MAX_PARTS * partBytes) / 2 ** 30)} GiB, the limit in a bucket. Earlier backups are intact. Add shards, or back up to a folder.`,
  );
