/** How the agent repeats its steps, and accounts for their failures. */
import { setMaxListeners } from "node:events";
import type { Logger } from "@coracle/pod";
import type { Destination } from "../destination/types.ts";
import type { PromotionFacts } from "../format/promotions.ts";
import type { Schedule } from "../settings.ts";
import type { ClaimContext } from "./claim.ts";
import { sleep } from "./runtime.ts";
import type { AgentOperation, Tally } from "./status.ts";

/** Of a store that began as a standby. */
export interface Heritage {
  /** Its parent's archive, if that is not its own. */
  readonly parentDestination?: Destination | undefined;
  /** The private keys that it had, which sign the records that only its members have. */
  readonly identities?: readonly string[] | undefined;
  readonly promoted?: { readonly store: string; readonly facts: PromotionFacts } | undefined;
}

export interface AgentContext extends ClaimContext {
  readonly shard?: number;
  readonly schedule: Schedule;
  /** When trial restores are to run. Something else runs them, since the agent has no private key. */
  readonly trialSchedule?: Schedule | undefined;
  readonly retentionMs: number;
  readonly intervalMs: number;
  readonly logger: Logger;
  readonly tally: Tally;
  readonly heritage?: Heritage | undefined;
}

interface Pace {
  readonly everyMs: number;
  readonly soonMs?: number;
  readonly maxRetryMs?: number;
  /** Asked every `everyMs` of the pause after a failure. True ends the pause. */
  readonly isCauseGone?: () => boolean;
}

/** A longer interval saves requests to the destination. Watching the members costs none, and must not become slower. */
export const pollMsOf = ({ intervalMs }: Pick<AgentContext, "intervalMs">): number => Math.min(intervalMs, 1000);

export async function tracked<T>(context: AgentContext, operation: AgentOperation, step: () => Promise<T>): Promise<T> {
  const { tally, shard, signal, runtime } = context;
  try {
    const result = await step();
    if (!signal.aborted) tally.clear(operation, shard);
    return result;
  } catch (error) {
    if (!signal.aborted) tally.fail(operation, shard, error, runtime.wallMs());
    throw error;
  }
}

/**
 * Starts a tracked step every `everyMs` until the signal aborts, and at once if it resolves with "more". With "soon",
 * the pause is `soonMs`. After failures, it grows from the agent's interval to `maxRetryMs`.
 */
export async function repeat(
  context: AgentContext,
  { everyMs, soonMs = everyMs, maxRetryMs = everyMs, isCauseGone }: Pace,
  step: () => Promise<unknown>,
): Promise<void> {
  const { runtime, signal, intervalMs } = context;
  for (let failures = 0; !signal.aborted;) {
    const startedAtMs = runtime.wallMs();
    try {
      const outcome = await step();
      failures = 0;
      const tookMs = Math.max(0, runtime.wallMs() - startedAtMs);
      await sleep(context, outcome === "more" ? 0 : Math.max(0, (outcome === "soon" ? soonMs : everyMs) - tookMs));
    } catch {
      const pauseMs = Math.min(maxRetryMs, Math.round(intervalMs * 1.5 ** failures++));
      const sliceMs = isCauseGone ? everyMs : pauseMs;
      for (let leftMs = pauseMs; leftMs > 0 && !signal.aborted && !isCauseGone?.(); leftMs -= sliceMs)
        await sleep(context, Math.min(leftMs, sliceMs));
    }
  }
}

/** A controller whose signal many requests may listen to at once. */
export function createStopper(): AbortController {
  const stopper = new AbortController();
  setMaxListeners(0, stopper.signal);
  return stopper;
}
