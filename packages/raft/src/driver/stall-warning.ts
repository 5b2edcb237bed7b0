/** Tells the operator that a member's disk or state machine hangs, and the consequences. */
import type { Batch } from "../core/types.ts";
import type { Settings } from "../options.ts";
import type { RaftStatus } from "../types.ts";

const CAUSES = { disk: "the disk has written nothing", "state-machine": "the state machine has made no progress" };

export function warnOfStall(
  { logger, timing, dir }: Settings,
  cause: NonNullable<Batch["stalled"]>,
  { role, commitIndex, appliedIndex }: RaftStatus,
): void {
  const handover = role === "leader" ? ", and it hands the lead over if another voter can take it" : "";
  logger.warn(
    { dir, commitIndex, appliedIndex },
    `${CAUSES[cause]} for ${timing.maxStallMs} ms: requests to this member time out${handover}`,
  );
}
