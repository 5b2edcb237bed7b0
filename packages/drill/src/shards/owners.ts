/**
 * Checks that a hash slot never has two owners. During the test, every primary is continually asked to increment the
 * same counters. Two owners would show up as a duplicate value, or as a value that goes backwards.
 */

/** An acknowledged increment. Times are those of `performance.now()`. */
export interface Increment {
  readonly key: string;
  readonly shard: number;
  readonly value: number;
  readonly calledAt: number;
  readonly returnedAt: number;
}

/** A counter's move to another shard. The time from `from` to `to` is an upper bound on how long writes paused. */
export interface Handover {
  readonly from: number;
  readonly to: number;
}

export interface OwnersVerdict {
  /** At most one sentence for each counter. */
  readonly broken: readonly string[];
  readonly handovers: readonly Handover[];
}

export function checkOwners(increments: readonly Increment[]): OwnersVerdict {
  const byKey = new Map<string, Increment[]>();
  for (const increment of increments)
    byKey.get(increment.key)?.push(increment) ?? byKey.set(increment.key, [increment]);
  const counters = [...byKey.values()].map((counter) => counter.sort((a, b) => a.value - b.value));
  return {
    broken: counters.flatMap((counter) => contradictionIn(counter) ?? []),
    handovers: counters.flatMap(handoversIn),
  };
}

/** Finds a duplicate value, or a higher value that was returned before a lower one was even requested. */
function contradictionIn(byValue: readonly Increment[]): string | undefined {
  let [previous, calledLast] = [byValue[0], byValue[0]] as [Increment, Increment];
  for (const next of byValue.slice(1)) {
    const { key, shard, value } = next;
    if (value === previous.value) return `Shards ${previous.shard} and ${shard} both counted ${key} up to ${value}.`;
    if (next.returnedAt < calledLast.calledAt)
      return `Shard ${calledLast.shard} counted ${key} up to ${calledLast.value} after shard ${shard} had reached ${value}.`;
    previous = next;
    if (next.calledAt > calledLast.calledAt) calledLast = next;
  }
  return undefined;
}

const handoversIn = (byValue: readonly Increment[]): Handover[] =>
  byValue.flatMap((next, n) => {
    const previous = byValue[n - 1];
    return previous && previous.shard !== next.shard ? [{ from: previous.calledAt, to: next.returnedAt }] : [];
  });
