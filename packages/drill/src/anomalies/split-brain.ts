/**
 * Split brain: two members accept writes at the same time, each into a history of its own. That two members
 * acknowledge writes proves nothing, since a follower may forward them. Nor does one change from lost writes to kept
 * ones, which is a failover. The evidence is a change and its reverse, closer together than two failovers can be.
 */
import type { Finding, RecordedOperation } from "./anomaly.ts";
import { byCall, byMember, firstAfter, isOtherMember } from "./order.ts";

const MAX_ALTERNATION_MS = 1000;

/**
 * Looks for two of one member's `forked` writes, with another member's write to the `main` history between them, and
 * none of its own. `conflictOf` says how the three disagree.
 */
export function findSplitBrain<T extends RecordedOperation>(
  { forked, main }: { readonly forked: readonly T[]; readonly main: readonly T[] },
  conflictOf: (first: T, other: T, second: T) => string,
): Finding[] {
  const [sorted, mainOf] = [main.toSorted(byCall), byMember(main)];
  for (const [member, writes] of byMember(forked))
    for (const first of writes) {
      const other = firstAfter(sorted, first);
      const second = other && firstAfter(writes, other);
      if (!second || !isOtherMember(first, other) || second.returnedAt - first.calledAt > MAX_ALTERNATION_MS) continue;
      // A member that has just written to the main history drops some writes, but has no history of its own.
      const own = mainOf.get(member) ?? [];
      const near = firstAfter(own, { ...first, returnedAt: first.calledAt - MAX_ALTERNATION_MS });
      if (near && near.calledAt <= second.returnedAt) continue;
      const sentence = `${member} and ${other.member} both acknowledged writes at the same time: ${conflictOf(first, other, second)}.`;
      return [{ kind: "split-brain", sentence, operations: [first, other, second] }];
    }
  return [];
}
