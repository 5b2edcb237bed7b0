/**
 * A disk like a cloud's volume: ext4 on a loop device, whose requests are counted and delayed after the kernel has merged
 * them. A cgroup would not do: version 1 misses background writeback, and its queue is endless where a device's is short.
 * Needs root, FUSE and `mkfs.ext4`.
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, openSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { defer, tempDir } from "./cleanup.ts";

/** A longer request counts as several, as on Amazon's EBS. */
export const MAX_OPERATION_BYTES = 256 * 1024;
/** The places in `ThreadData.shared`. */
export const SHARED = { maxOperations: 0, maxBytes: 1, reads: 2, writes: 3, bytes: 4 };
/** As in kvstore's manifest. The image is sparse. */
const SIZE_BYTES = 50 * 2 ** 30;

export interface ThreadData {
  readonly fuse: number;
  readonly image: string;
  readonly shared: Float64Array;
}

export interface LimitedDisk {
  readonly dir: string;
  /** For a second, reads and writes together. There is no limit at first. */
  limit(operations: number, bytes: number): void;
  count(what: "reads" | "writes" | "bytes"): number;
}

const run = (program: string, ...args: string[]): string => execFileSync(program, args, { encoding: "utf8" }).trim();

/** The disk is removed at the end of the scope. */
export function createLimitedDisk(): LimitedDisk {
  const folder = tempDir();
  const [image, served, dir] = [join(folder, "image"), join(folder, "served"), join(folder, "mounted")];
  for (const file of [image, served]) writeFileSync(file, "");
  mkdirSync(dir);
  truncateSync(image, SIZE_BYTES);
  run("mkfs.ext4", "-q", "-E", "assume_storage_prezeroed=1", image);
  const shared = new Float64Array(new SharedArrayBuffer(8 * Object.keys(SHARED).length));
  const limit = (operations: number, bytes: number): void => shared.set([operations, bytes]);
  limit(Infinity, Infinity);
  serve({ image, shared }, served);
  const device = run("losetup", "--find", "--show", served);
  defer(() => run("losetup", "--detach", device));
  run("mount", device, dir);
  defer(() => run("umount", dir));
  defer(() => limit(Infinity, Infinity));
  return { dir, limit, count: (what) => shared[SHARED[what]]! };
}

function serve(data: Omit<ThreadData, "fuse">, path: string): void {
  const fuse = openSync("/dev/fuse", "r+");
  const options = `fd=3,rootmode=100000,user_id=0,group_id=0,max_read=${MAX_OPERATION_BYTES}`;
  execFileSync("mount", ["-i", "-t", "fuse", "-o", options, "limited-disk", path], { stdio: [0, 1, 2, fuse] });
  defer(() => run("umount", "--lazy", path));
  const workerData: ThreadData = { ...data, fuse };
  new Worker(new URL("./limited-disk-thread.js", import.meta.url), { workerData, trackUnmanagedFds: false });
}
