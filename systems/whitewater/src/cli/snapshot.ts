/** Downloads a snapshot of the store to a file. */
import { createWriteStream } from "node:fs";
import { rm, stat } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { pipeline } from "node:stream/promises";
import { renameDurably, syncPath } from "@coracle/base/files";
import type { BackupFormat } from "../kv/backup.ts";
import { checkFile } from "./backup-file.ts";
import { open as openResponse, readResponse, type Target } from "./client.ts";
import { responseError } from "./http-response.ts";

export { type RestoreResult, restore } from "./restore.ts";

export interface SavedSnapshot {
  readonly revision: number;
  readonly sizeBytes: number;
}

export const snapshotPath = (format: BackupFormat): string => `/v1/snapshot?format=${format}`;

/** A member lays out all of etcd's file before its first byte. With millions of keys, that outlasts a request's timeout. */
const MIN_IDLE_MS = 120_000;

export const snapshotBody = ({ timeoutMs }: Target, response: IncomingMessage): IncomingMessage =>
  response.setTimeout(Math.max(timeoutMs, MIN_IDLE_MS));

/** Replaces `file` only once the download is complete. */
export async function save(target: Target, file: string, format: BackupFormat = "etcd"): Promise<SavedSnapshot> {
  const part = `${file}.part`;
  let failure: unknown;
  for (const endpoint of target.endpoints) {
    try {
      const response = await openResponse(target, endpoint, { path: snapshotPath(format) });
      if (response.statusCode !== 200) throw responseError(await readResponse(endpoint, response));
      await pipeline(snapshotBody(target, response), createWriteStream(part, { mode: 0o600 }));
      await checkFile(part);
      await syncPath(part);
      await renameDurably(part, file);
      return { revision: Number(response.headers["x-whitewater-revision"]), sizeBytes: (await stat(file)).size };
    } catch (error) {
      failure = error;
    }
  }
  await rm(part, { force: true });
  throw failure;
}
