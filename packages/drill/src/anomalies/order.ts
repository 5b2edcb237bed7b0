/**
 * The real-time order of operations. One precedes another only if it returned before the other was called. So an
 * operation with an unknown outcome precedes nothing, which is what keeps every anomaly's proof sound.
 */
import { READER, type RecordedOperation } from "./anomaly.ts";

export const isFinal = ({ client }: RecordedOperation): boolean => client === READER;
export const isAnswered = ({ returnedAt }: RecordedOperation): boolean => Number.isFinite(returnedAt);
export const precedes = (a: RecordedOperation, b: RecordedOperation): boolean => a.returnedAt < b.calledAt;
export const byCall = (a: RecordedOperation, b: RecordedOperation): number => a.calledAt - b.calledAt;
export const byReturn = (a: RecordedOperation, b: RecordedOperation): number => a.returnedAt - b.returnedAt;

/** Whether both are known to have been answered by the same pod. */
export const isSameMember = (a: RecordedOperation, b: RecordedOperation): boolean =>
  a.member !== undefined && a.member === b.member;

/** Whether they are known to have been answered by two pods. */
export const isOtherMember = (a: RecordedOperation, b: RecordedOperation): boolean =>
  a.member !== undefined && b.member !== undefined && a.member !== b.member;

/** Binary search: the number of leading items for which `isBefore` holds. It must hold for no later one. */
export function partitionPoint<T>(sorted: readonly T[], isBefore: (item: T) => boolean): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(sorted[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The first of `sorted`, which is in the order of the calls, that `operation` precedes. */
export const firstAfter = <T extends RecordedOperation>(sorted: readonly T[], operation: RecordedOperation) =>
  sorted[partitionPoint(sorted, (each) => !precedes(operation, each))];

/** Returns a lookup, in logarithmic time, of the operation with the highest score among those that precede another. */
export function highestBefore<T extends RecordedOperation>(operations: readonly T[], scoreOf: (each: T) => number) {
  const records: T[] = [];
  for (const operation of operations.filter(isAnswered).sort(byReturn)) {
    const highest = records.at(-1);
    if (!highest || scoreOf(operation) > scoreOf(highest)) records.push(operation);
  }
  return (later: RecordedOperation): T | undefined =>
    records[partitionPoint(records, (each) => precedes(each, later)) - 1];
}

/** Each pod's operations, in the order of the calls. */
export function byMember<T extends RecordedOperation>(operations: readonly T[]): ReadonlyMap<string | undefined, T[]> {
  const groups = new Map<string, T[]>();
  for (const operation of operations.toSorted(byCall)) {
    if (operation.member === undefined) continue;
    const group = groups.get(operation.member);
    if (group) group.push(operation);
    else groups.set(operation.member, [operation]);
  }
  return groups;
}
