/** Has one member compact its data file, and follows it to the end. */
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "@coracle/base";
import {
  COMPACTION_PATH,
  type CompactionOutcome,
  type CompactionProgress,
  type CompactionReport,
} from "@coracle/base/integrity";
import type { MemberPort } from "./member-port.ts";

interface FollowOptions {
  /** How long to wait while the member makes no progress, or does not answer. */
  readonly timeoutMs: number;
  readonly pollMs?: number;
  readonly onProgress: (line: string) => void;
  /** Asked when the member does not answer. */
  isRemoved(): Promise<boolean>;
}

const RESTARTED = "It has restarted meanwhile. No data is lost; run the command again.";
const REMOVED = "Its pod was removed meanwhile.";

/** Joins a compaction that is under way. Never rejects. */
export async function compactMember(
  { ask }: Pick<MemberPort, "ask">,
  { timeoutMs, pollMs = 250, onProgress, isRemoved }: FollowOptions,
): Promise<CompactionOutcome> {
  const begun = await ask<CompactionReport>("POST", COMPACTION_PATH).catch(messageOf);
  if (typeof begun === "string") return { failure: (await isRemoved()) ? REMOVED : `It could not be asked: ${begun}.` };
  let last = { position: "", movedAt: performance.now() };
  for (;;) {
    await delay(pollMs);
    const report = await ask<CompactionReport>("GET", COMPACTION_PATH).catch(messageOf);
    if (typeof report !== "string") {
      if (report.id !== begun.id) return { failure: RESTARTED };
      if (report.outcome) return report.outcome;
      const position = positionOf(report.progress);
      if (position !== last.position) last = { position, movedAt: performance.now() };
    } else if (await isRemoved()) return { failure: REMOVED };
    const line = typeof report === "string" ? `no answer (${report})` : progressText(report.progress);
    if (performance.now() - last.movedAt > timeoutMs)
      return { failure: `No progress for ${timeoutMs / 1000} s: ${line}. Run the command again to follow it further.` };
    onProgress(line);
  }
}

/** Without the total, which clients' writes change. */
const positionOf = (progress: CompactionProgress | undefined): string =>
  `${progress?.phase} ${progress && "rows" in progress ? progress.rows : ""}`;

function progressText(progress: CompactionProgress | undefined): string {
  if (progress?.phase === "sweeping") return "waiting until the data that a restore has replaced is deleted";
  if (progress?.phase === "releasing") return "waiting for the backups and copies that still read the former file";
  return `${progress ? Math.floor((100 * progress.rows) / Math.max(1, progress.totalRows)) : 0} % copied`;
}
