/** Asks a server for its role, and how far its log has come. */
import type { LogStatus } from "@coracle/lease-log";
import { callOnce, formatReply, type Target } from "./client.ts";

/**
 * The reply to STATUS. `pid` is the process id as the server sees it. `staleMs` is null if it is unknown, because JSON
 * has no Infinity.
 */
export type MemberStatus = Omit<LogStatus, "staleMs"> & {
  readonly keys: number;
  /** What the data takes in its file and in memory; a backup is smaller. Absent before 0.3.0. */
  readonly usedBytes?: number;
  readonly isImporting?: true;
  readonly pid: number;
  readonly staleMs: number | null;
};

export async function readStatus(target: Target): Promise<MemberStatus> {
  return JSON.parse(formatReply(await callOnce(target, "STATUS"))) as MemberStatus;
}
