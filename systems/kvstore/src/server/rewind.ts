/** Sets the store's time back to the clock (store/apply/clock.ts). */
import type { Logger } from "@coracle/pod";
import { ReplyError } from "../reply.ts";
import { operation } from "../store/apply/operations.ts";
import type { Store } from "../store/store.ts";
import { checkRewindVersion, checkWritable, failureReply } from "./access.ts";
import type { Backend } from "./backend.ts";
import type { Proposer } from "./proposer.ts";

/** How many expired keys one attempt removes. */
const REAP_LIMIT = 5000;

export interface RewindContext {
  readonly backend: Backend;
  readonly proposer: Pick<Proposer, "propose">;
  readonly logger: Pick<Logger, "warn">;
}

/** How far the store's time is ahead of the clock. */
export const aheadMs = (store: Pick<Store, "timeMs" | "clockMs">): number =>
  Math.max(0, store.timeMs - store.clockMs());

/**
 * Resolves with the time at which the store had stood, or 0 if it was not ahead. Takes one log entry for each
 * `REAP_LIMIT` expired keys. Never rejects.
 */
export async function rewindStore(context: RewindContext): Promise<number | ReplyError> {
  const { backend, logger } = context;
  for (;;) {
    const refusal = checkWritable(backend, "now") ?? checkRewindVersion(backend);
    if (refusal) return refusal;
    const [fromMs, toMs] = [backend.store.timeMs, backend.store.clockMs()];
    if (fromMs <= toMs) return 0;
    const outcome = await attempt(context, toMs);
    if (outcome instanceof ReplyError) return outcome;
    if (!outcome) continue;
    logger.warn("set the store's time back; times to live that began while it was ahead still count from there", {
      fromMs,
      toMs,
      command: `CLOCK REBASE ${fromMs} LONGEST_TTL_SECONDS`,
    });
    return fromMs;
  }
}

/** Goes through the proposer, since a batch that is under way has the old time, and would set it forward again. */
function attempt({ backend, proposer }: RewindContext, toMs: number): Promise<boolean | ReplyError> {
  const reap = operation("reap", String(Math.floor(Math.min(REAP_LIMIT, backend.store.maxOperations)) || 1));
  return new Promise((resolve) => {
    proposer.propose([reap, operation("rewind", String(toMs))], {
      endsBatch: true,
      acknowledged: (replies, first) => {
        const refusal = replies.slice(first, first + 2).find((reply) => reply instanceof ReplyError);
        resolve(refusal ?? replies[first + 1] === 1);
      },
      failed: (error) => resolve(failureReply(backend, error)),
    });
  });
}
