/**
 * Cuts a history down to the evidence of one finding: a few operations in which the checker finds the same, given nothing
 * else. It runs nothing but the checker, as in delta debugging (Zeller and Hildebrandt, 2002).
 *
 * Most parts of a correct history look wrong: drop a write, and its read returns what nobody wrote. So this never looks
 * for a new finding, and never drops operations plainly. A checker with `ExcerptRules` says how to drop them so that a
 * correct history stays correct. For any other, the finding must also hold in the whole history with the answers of the
 * dropped operations forgotten, in which each of them may still explain whatever it can.
 */
import type { Finding, WorkloadOperation } from "./anomaly.ts";
import { byCall, isAnswered } from "./order.ts";

/** Every excerpt of a correct history must be correct. */
export interface ExcerptRules<In = unknown, Out = unknown> {
  /** The operations that must stay for as long as `kept` do, since they may explain them. */
  needs?(
    kept: readonly WorkloadOperation<In, Out>[],
    history: readonly WorkloadOperation<In, Out>[],
  ): readonly WorkloadOperation<In, Out>[];
  /** Returns the function that takes out of a kept operation what the dropped ones have caused. */
  narrow?(
    kept: readonly WorkloadOperation<In, Out>[],
    history: readonly WorkloadOperation<In, Out>[],
  ): (operation: WorkloadOperation<In, Out>) => WorkloadOperation<In, Out>;
}

type Operation = WorkloadOperation;
type History = readonly Operation[];

export interface Checker {
  check(history: History): readonly Finding[];
  readonly excerpt?: ExcerptRules | undefined;
}

/** Each operation that is kept, and its form in the excerpt. */
export type Excerpt = ReadonlyMap<Operation, Operation>;

/** Nobody checks more by hand. */
const MAX_OPERATIONS = 40;
/** How many operations the checker is given in all. The time is for a checker that is slow for its size. */
const MAX_WORK = 1_000_000;
const MAX_MS = 2000;

/** Not the clock, so that a busy machine gives the same evidence. */
function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** In the order of the history. */
export function excerptOf(rules: ExcerptRules | undefined, wanted: History, history: History): Excerpt {
  const kept = new Set(wanted);
  for (let size = -1; size < kept.size;) {
    size = kept.size;
    for (const each of rules?.needs?.([...kept], history) ?? []) kept.add(each);
  }
  const operations = history.filter((each) => kept.has(each));
  const narrow = rules?.narrow?.(operations, history);
  return new Map(operations.map((each) => [each, narrow?.(each) ?? each]));
}

const withoutAnswer = (operation: Operation): Operation =>
  isAnswered(operation) ? { ...operation, returnedAt: Infinity, output: undefined } : operation;

/**
 * The finding's own operations, and the fewest others that were found within the limits. Undefined if those are too many
 * to read.
 */
export function minimize(checker: Checker, finding: Finding, history: History, now = processorMs) {
  const own = finding.operations;
  const [endsAt, decisive] = [now() + MAX_MS, own.at(-1) as Operation];
  let work = 0;
  const isSpent = (): boolean => work > MAX_WORK || now() > endsAt;
  const isFoundIn = (operations: History, last: Operation | undefined): boolean => {
    work += operations.length;
    return checker
      .check(operations)
      .some((each) => each.kind === finding.kind && each.operations.includes(last as Operation));
  };
  const excerptWith = (others: History): Excerpt => excerptOf(checker.excerpt, [...own, ...others], history);
  const proves = (others: History): boolean => {
    try {
      const excerpt = excerptWith(others);
      if (!isFoundIn([...excerpt.values()], excerpt.get(decisive))) return false;
      if (checker.excerpt) return true;
      return isFoundIn(
        history.map((each) => (excerpt.has(each) ? each : withoutAnswer(each))),
        decisive,
      );
    } catch {
      // A module's checker need not expect a part of a history.
      return false;
    }
  };
  const keys = new Set(own.map(({ key }) => key));
  const rest = history.filter((each) => !own.includes(each));
  const start = [[], rest.filter(({ key }) => keys.has(key)), rest].find((others) => !isSpent() && proves(others));
  const excerpt = start && excerptWith(fewestOf(start, proves, isSpent));
  return excerpt && excerpt.size <= MAX_OPERATIONS ? excerpt : undefined;
}

/** Drops each half that can go, then each quarter, and so on down to single operations. */
function fewestOf(all: History, proves: (others: History) => boolean, isSpent: () => boolean): History {
  let kept = all;
  for (let size = Math.ceil(all.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2))
    for (let at = 0; at < kept.length;) {
      if (isSpent()) return kept;
      const fewer = kept.toSpliced(at, size);
      if (proves(fewer)) kept = fewer;
      else at += size;
    }
  return kept;
}

/**
 * Gives a finding its evidence. `show` gets the operations as they were recorded, and may add to them. The finding's own
 * keep their order, to which its sentence may refer as T1, T2 and so on.
 */
export function withEvidence<T extends Finding>(
  checker: Checker,
  { formerly: _, ...finding }: T,
  history: History,
  show: (recorded: Finding) => History = ({ operations }) => operations,
): T {
  const own = finding.operations;
  const excerpt = own.length > 0 ? minimize(checker, finding, history) : new Map<Operation, Operation>();
  const others = [...(excerpt?.keys() ?? [])].filter((each) => !own.includes(each)).sort(byCall);
  const recorded = /\bT1\b/.test(finding.sentence) ? [...own, ...others] : mergedByTime(own, others);
  const operations = show({ ...finding, operations: recorded }).map((shown, n) => {
    const { input, output } = excerpt?.get(recorded[n] as Operation) ?? shown;
    return { ...shown, input, output };
  });
  return { ...finding, operations, ...(!excerpt && { isEvidencePartial: true }) } as unknown as T;
}

function mergedByTime(own: History, others: History): Operation[] {
  const merged = [...own];
  for (const other of others) {
    const at = merged.findIndex(({ calledAt }) => calledAt > other.calledAt);
    merged.splice(at < 0 ? merged.length : at, 0, other);
  }
  return merged;
}
