/**
 * A drill that lasts for a given time consists of rounds. Each has its own seed, keys and history, and is checked by
 * itself, so memory and checking time don't grow with the duration. Only a tally of the earlier rounds is kept.
 */
import { type EarlierRounds, tallyOf } from "./coverage.ts";
import type { DrillReport } from "./report.ts";

export interface Round {
  readonly seed: number;
  /** Undefined in the first round. */
  readonly earlier?: EarlierRounds | undefined;
  /** By `performance.now()`. No fault begins later, except a round's first. Undefined without a duration. */
  readonly endsAtMs?: number | undefined;
}

/** Resolves with the report of the first round that does not pass, or else of the last one. */
export async function runRounds(
  { seed, durationMs, report }: { seed: number; durationMs?: number | undefined; report(line: string): void },
  runRound: (round: Round) => Promise<DrillReport>,
  now: () => number = () => performance.now(),
): Promise<DrillReport> {
  if (durationMs === undefined) return runRound({ seed });
  const endsAtMs = now() + durationMs;
  for (let earlier: EarlierRounds | undefined; ;) {
    const last = await runRound({ seed: seed + (earlier?.rounds ?? 0), earlier, endsAtMs });
    if (last.broken.length > 0 || last.noVerdict !== undefined || now() >= endsAtMs) return last;
    earlier = tallyOf(last);
    report(`round ${earlier.rounds} has passed; the next has the seed ${seed + earlier.rounds}`);
  }
}
