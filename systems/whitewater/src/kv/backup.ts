/**
 * A snapshot as a file. It is padded to a multiple of 512 bytes, and followed by the SHA-256 of everything before.
 * `etcdctl snapshot save` uses that to recognize a complete file.
 */
import { createHash } from "node:crypto";
import { etcdFile } from "../etcd-file/write.ts";
import type { Store } from "../store/types.ts";

const BLOCK_BYTES = 512;

export interface Backup {
  readonly revision: number;
  /** Approximate size. */
  readonly sizeBytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
}

/**
 * `etcd`: an etcd database, which etcd's own tools can read. `whitewater`: the format that earlier versions write and
 * read.
 */
export type BackupFormat = "etcd" | "whitewater";

export function backupOf(store: Store, format: BackupFormat): Backup {
  const { revision, sizeBytes } = store;
  return { revision, sizeBytes, chunks: withChecksum(format === "etcd" ? etcdFile(store.capture()) : store.backup()) };
}

async function* withChecksum(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
  const hash = createHash("sha256");
  let length = 0;
  for await (const chunk of chunks) {
    hash.update(chunk);
    length += chunk.length;
    yield chunk;
  }
  const padding = Buffer.alloc((BLOCK_BYTES - (length % BLOCK_BYTES)) % BLOCK_BYTES);
  yield Buffer.concat([padding, hash.update(padding).digest()]);
}
