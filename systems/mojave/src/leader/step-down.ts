/** The leader's task that watches its own health, and hands over to another sequencer if it can't do its work. */
import { pause } from "@coracle/base/async";
import type { LogStatus, ReplicatedLog } from "@coracle/lease-log";
import type { Election } from "@coracle/pod";
import { recordNames } from "../records/names.ts";
import { BlockTimer } from "./block-timer.ts";
import { assess, decodeStepDowns, encodeStepDowns, type LeaderHealth, withStepDown } from "./health.ts";
import type { IdleTracker } from "./idle.ts";
import type { Failure } from "./supervisor.ts";
import type { LeaderTask, Term } from "./task.ts";

export interface StepDownOptions {
  readonly id: string;
  readonly log: Pick<ReplicatedLog, "status" | "switchover" | "refusal">;
  readonly election: Pick<Election, "stepDown">;
  readonly failures: () => readonly Failure[];
  readonly blockMs: number;
  readonly idleTracker: Pick<IdleTracker, "idleMs">;
  /** The time between two checks. Default: 500 ms. */
  readonly pollMs?: number;
  /** The monotonic clock, in milliseconds. */
  readonly now?: () => number;
}

/**
 * The time allowed for an orderly handover: one write, and the log's 2 s for a switchover. With a disk that hangs, it
 * never completes. With the 10 s that make a stall and one check, it leaves a successor time to begin within 15 s.
 */
const ORDERLY_MS = 3_000;

/** The replicas that have everything and are answering. */
export const successorsOf = ({ inSync, replicas }: Pick<LogStatus, "inSync" | "replicas">): readonly string[] =>
  replicas
    .filter(
      ({ id, state, isFull, lagEntries }) => inSync.includes(id) && state === "streaming" && !isFull && lagEntries <= 1,
    )
    .map(({ id }) => id);

export function createStepDownTask(options: StepDownOptions): LeaderTask {
  const { pollMs = 500, now = () => performance.now() } = options;
  return {
    name: "fitness",
    isVital: false,
    async run(term) {
      const blockTimer = new BlockTimer(term.chain, now);
      let lastReason: string | undefined;
      try {
        for (; !term.signal.aborted; await pause(pollMs, term.signal)) {
          const health = healthOf(options, term, blockTimer.sinceMs - options.idleTracker.idleMs(term.epoch));
          const verdict = assess(health);
          if (verdict.isFit) lastReason = undefined;
          else if (verdict.to !== undefined) await stepDown(options, term, health, verdict.reason, verdict.to);
          else if (lastReason === undefined) {
            lastReason = verdict.reason;
            term.logger.error("this leader can't do its work, and neither could another", {
              ...lineOf(term),
              reason: lastReason,
            });
          }
        }
      } finally {
        blockTimer.stop();
      }
    },
  };
}

const lineOf = ({ epoch, chain }: Term) => ({ epoch, height: String(chain.head.number) });

function healthOf({ id, log, failures, blockMs }: StepDownOptions, term: Term, sinceBlockMs: number): LeaderHealth {
  const failing = failures().find(({ isVital }) => isVital);
  const stepDowns = term.records.get(recordNames.stepDowns);
  const isBlocked = log.refusal()?.code === "blocked";
  return {
    id,
    height: term.chain.head.number,
    sinceBlockMs,
    blockMs,
    failing: failing && { reason: `${failing.task}: ${failing.reason}`, forMs: performance.now() - failing.since },
    excuse: term.records.get(recordNames.pause) ? "paused" : isBlocked ? "too few are in sync" : undefined,
    successors: successorsOf(log.status()),
    stepDowns: stepDowns && decodeStepDowns(stepDowns),
  };
}

async function stepDown(
  { log, election }: StepDownOptions,
  term: Term,
  health: LeaderHealth,
  reason: string,
  to: string,
): Promise<void> {
  term.logger.error("this leader can't do its work and hands over to another", { ...lineOf(term), reason, to });
  const orderly = term
    .record([[recordNames.stepDowns, encodeStepDowns(withStepDown(health))]])
    .then(() => log.switchover(to))
    .catch((error: unknown) => term.logger.warn("the hand-over failed", { reason: String(error) }));
  await Promise.race([orderly, pause(ORDERLY_MS, term.signal)]);
  if (!term.signal.aborted) await election.stepDown(reason, to);
}
