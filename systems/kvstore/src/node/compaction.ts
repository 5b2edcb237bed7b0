/** Compacts a member's data file on request, and reports on that at the health port. */
import { randomUUID } from "node:crypto";
import { COMPACTION_PATH, type CompactionOutcome, type CompactionReport } from "@coracle/base/integrity";
import type { HealthServer, Logger } from "@coracle/pod";
import { messageOf } from "../errors.ts";
import type { CompactOptions } from "../store/writer/compaction.ts";
import type { Replica } from "./running-replica.ts";

export function serveCompaction(
  health: Pick<HealthServer, "serveJson" | "serveAction">,
  { store, disk }: Pick<Replica, "store" | "disk">,
  logger: Logger,
): void {
  let report: CompactionReport = {};
  const compact = async (onProgress: CompactOptions["onProgress"]): Promise<CompactionOutcome> => {
    const startedAt = performance.now();
    logger.info("compacting the data file");
    try {
      const sizes = await store.compact({ disk, onProgress });
      const outcome = { ...sizes, durationMs: Math.round(performance.now() - startedAt) };
      logger.info("compacted the data file", outcome);
      return outcome;
    } catch (error) {
      logger.warn("the data file was not compacted", { reason: messageOf(error) });
      return { failure: messageOf(error) };
    }
  };
  health.serveJson(COMPACTION_PATH, () => report);
  health.serveAction?.(COMPACTION_PATH, () => {
    if (report.id && !report.outcome) return report;
    const id = randomUUID();
    report = { id };
    void compact((progress) => {
      report = { id, progress };
    }).then((outcome) => {
      report = { id, outcome };
    });
    return report;
  });
}
