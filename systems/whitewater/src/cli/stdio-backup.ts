/** Streams backups through standard output and input, for running the command in a pod while the file is elsewhere. */
import { createWriteStream, existsSync } from "node:fs";
import { mkdtemp, open as openFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { BackupFormat } from "../kv/backup.ts";
import { open, readResponse, type Target } from "./client.ts";
import { responseError } from "./http-response.ts";
import { type RestoreResult, type RestoreSettings, restore } from "./restore.ts";
import { snapshotBody, snapshotPath } from "./snapshot.ts";

/**
 * Writes a snapshot to `output`. The reader must check the checksum at the end, as `restore` does. Rejects if no member
 * can be reached, or if the download ended early.
 */
export async function saveTo(target: Target, output: Writable, format: BackupFormat = "etcd"): Promise<void> {
  let failure: unknown;
  for (const endpoint of target.endpoints) {
    const response = await open(target, endpoint, { path: snapshotPath(format) }).catch((error: unknown) => {
      failure = error;
    });
    if (response?.statusCode === 200) return pipeline(snapshotBody(target, response), output, { end: false });
    if (response) failure = responseError(await readResponse(endpoint, response));
  }
  throw failure;
}

/**
 * Restores a backup from `input`. It is kept in a temporary file first, because it is read twice and must be complete.
 * `sizeBytes` says how much to read if the end of the input can't be detected, as for a command in a pod.
 */
export async function restoreFrom(
  target: Target,
  input: AsyncIterable<Buffer>,
  isReplacing: boolean,
  sizeBytes = Number.POSITIVE_INFINITY,
  settings?: RestoreSettings,
): Promise<RestoreResult> {
  const dir = await mkdtemp(join(tmpdir(), "whitewater-"));
  try {
    await using handle = await openFile(join(dir, "store"), "w+", 0o600);
    // Where a file can be opened without its name, not even a killed process leaves the data behind.
    const unnamed = `/proc/self/fd/${handle.fd}`;
    const file = existsSync(unnamed) ? unnamed : join(dir, "store");
    if (file === unnamed) await rm(dir, { recursive: true });
    await pipeline(takeBytes(input, sizeBytes), createWriteStream(file));
    return await restore(target, file, isReplacing, settings).catch((error: Error) => {
      throw Object.assign(error, { message: error.message.replace(file, "The input") });
    });
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

async function* takeBytes(input: AsyncIterable<Buffer>, sizeBytes: number): AsyncGenerator<Buffer, void, void> {
  let left = sizeBytes;
  for await (const chunk of input) {
    yield chunk.subarray(0, left);
    left -= chunk.length;
    if (left <= 0) return;
  }
}
