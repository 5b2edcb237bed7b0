/** The commands that take the store back. Each attempt enters in the ledger what it has announced. */
import { formatTime } from "@coracle/base";
import { type Attempt, type Intent, operate, wordsOf } from "./commands.ts";
import type { Expectation, Rewind } from "./ledger.ts";
import { Fault, type Life } from "./life.ts";

interface RestoreResult {
  readonly timeMs?: number;
  readonly outcome?: string;
  readonly undo: string | null;
}

export interface RestoreIntent extends Intent {
  /** What the backup holds. Default: what the store held at the moment that the command names. */
  readonly targets?: readonly Expectation[];
}

export async function restore(life: Life, words: readonly string[], intent: RestoreIntent = {}): Promise<void> {
  const { ledger, archived, loss } = life;
  const newest = archived.at(-1);
  const covers = words.includes("--shard") ? loss?.covers : undefined;
  const onAttempt = ({ words: given, fromMs, toMs, isOk, stdout, output }: Attempt): void => {
    const { timeMs, outcome, undo } = isOk ? (JSON.parse(stdout) as RestoreResult) : ({} as Partial<RestoreResult>);
    if (outcome === "repeated") return;
    const shown = /^Restore .* as of (\S+Z)/m.exec(output)?.[1];
    if (shown && timeMs && Date.parse(shown) !== timeMs)
      life.report("untrue", `A restore has shown ${shown}, but its JSON has ${formatTime(timeMs)}.`);
    const named = { fromMs: timeMs ?? newest?.timeMs ?? 0, toMs: timeMs ?? toMs };
    const rewind: Rewind = { fromMs, toMs, covers, isCertain: isOk, targets: intent.targets ?? ledger.during(named) };
    ledger.addRewind(rewind);
    life.undo = undo && !loss ? { words: wordsOf(undo), rewind } : undefined;
    if (given.includes("--no-backup")) life.undo = "waived";
    if (!intent.targets && newest && named.fromMs < newest.timeMs)
      life.report("archive", `A restore took ${formatTime(named.fromMs)}, but ${formatTime(newest.timeMs)} was there.`);
  };
  const { stdout, isOk, output } = await operate(life, [...words, "--yes"], {
    store: newest?.store,
    ...intent,
    onAttempt,
  });
  if (!isOk) throw new Fault("advice", output.slice(-800));
  // The command has taken this for a repetition of the last recovery, and offers the flag.
  const isMistaken = !loss && (JSON.parse(stdout) as RestoreResult).outcome === "repeated";
  const flag = "--discard-newer-writes";
  if (isMistaken && !words.includes(flag)) await restore(life, [...words, flag], intent);
}

/** It announces only that what the disks lack is lost. So what they have must stay. */
export function acceptLoss(life: Life, words: readonly string[], intent: Intent): Promise<Attempt> {
  const { ledger, loss } = life;
  life.isOnAcceptedDisks = true;
  const onAttempt = ({ fromMs, toMs, isOk }: Attempt): void => {
    if (loss) ledger.addRewind({ fromMs, toMs, isCertain: isOk, targets: loss.remains, covers: loss.covers });
  };
  return operate(life, words, { ...intent, onAttempt });
}
