/**
 * The undo journal of `power-loss`. All threads of a pod append to one file, a line of JSON for each record. After the
 * pod is killed, the cluster reads it and takes back what no sync has covered (`faults/storage/unsynced.ts`).
 */
import type { BigIntStats } from "node:fs";

/** Device and inode. Unlike a path, it is the same inside and outside of a container, and after a rename. */
export type FileId = string;

export const idOf = ({ dev, ino }: BigIntStats): FileId => `${dev}:${ino}`;

/** Changes with the file's content. If no record explains a change, native code has written, and may have synced. */
export const stampOf = ({ mtimeNs, size }: BigIntStats): string => `${mtimeNs}:${size}`;

/** Microseconds on the monotonic clock, which all processes of a machine share. */
export const nowUs = (): number => Number(process.hrtime.bigint() / 1000n);

/** Even a thread that never returns to its event loop records its writes and syncs this long after it was told to. */
export const ARMING_MS = 250;

export interface FolderEntry {
  readonly folder: FileId;
  readonly name: string;
}

/** Recorded before a write or truncation. `bytes` is what was at `offset`, in base64. */
export interface WriteRecord {
  readonly type: "write";
  readonly atUs: number;
  readonly file: FileId;
  /** Absent for a new file. */
  readonly stamp?: string;
  readonly sizeBytes: number;
  readonly offset: number;
  readonly bytes: string;
}

export interface RemovedFile {
  readonly file: FileId;
  readonly bytes: string;
  readonly hasOtherNames: boolean;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

/** Recorded after `entry` has changed: it named `removed` before, and names `added` now, which a rename took `from`. */
export interface NameRecord {
  readonly type: "name";
  readonly atUs: number;
  readonly entry: FolderEntry;
  readonly added?: { readonly file: FileId; readonly stamp: string } | undefined;
  readonly from?: FolderEntry | undefined;
  readonly removed?: RemovedFile | undefined;
}

/** `atUs` is taken before the file is looked at, so an old content is never older than its record says. */
export type JournalRecord =
  | WriteRecord
  | NameRecord
  /** A thread has begun to record. */
  | { readonly type: "attached" }
  /** A write has ended, or failed. */
  | { readonly type: "written"; readonly file: FileId; readonly stamp: string }
  /** What happened to this file or folder until `atUs` is durable. */
  | { readonly type: "sync"; readonly atUs: number; readonly file: FileId }
  /** A change of names that can't be undone. It counts as durable, and so do those before it. */
  | { readonly type: "barrier" };
