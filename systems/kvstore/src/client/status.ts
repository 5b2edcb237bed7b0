/** Asks a server for its role, and how far its log has come. */
import type { LogStatus } from "@coracle/lease-log";
import type { DiskRoom } from "../store/writer/disk-guard.ts";
import { callOnce, formatReply, type Target } from "./client.ts";

/**
 * The reply to STATUS. `pid` is the process id as the server sees it. `staleMs` is null if it is unknown, because JSON
 * has no Infinity.
 */
export type MemberStatus = Omit<LogStatus, "staleMs"> & {
  readonly keys: number;
  /** What the data takes in its file and in memory; a backup is smaller. Absent before 0.3.0. */
  readonly usedBytes?: number;
  /** For a restore (server/restore-room.ts). Absent before 0.4.0. */
  readonly room?: DiskRoom & { readonly liveBytes: number };
  /** Absent before 0.4.0. */
  readonly replicaAddresses?: readonly { readonly id: string; readonly host: string; readonly port: number }[];
  /** Of a restore that can be resumed (backup/upload.ts). */
  readonly uploadMark?: string;
  readonly isImporting?: true;
  readonly pid: number;
  readonly staleMs: number | null;
};

export async function readStatus(target: Target): Promise<MemberStatus> {
  return JSON.parse(formatReply(await callOnce(target, "STATUS"))) as MemberStatus;
}
