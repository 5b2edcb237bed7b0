/**
 * Raises the revision of a backup that is being restored, and marks all before as compacted, as etcd's `--bump-revision`
 * and `--mark-compacted` do. Otherwise the revisions between the backup and the disaster would get a second meaning, and
 * clients that have seen them would miss writes (etcd-io/etcd#16028).
 *
 * A fixed amount gives the same revisions again if one backup is restored twice, and after a disaster nothing but the
 * clock remembers the first time. So `auto` continues at the time in microseconds. No store makes a million revisions a
 * second, so none gets ahead of that, and the numbers stay exact in JSON until the year 2255.
 */
import { WhitewaterError } from "../errors.ts";
import type { Draft } from "../proto/message.ts";
import type { Totals } from "./records.ts";

export type RevisionBump = number | "auto";

/** Leaves room for 10^14 writes. */
const MAX_REVISION = Number.MAX_SAFE_INTEGER - 1e14;
/** For a clock that is behind the backup's revision, because it is wrong or was so at an earlier restore. */
const FALLBACK_BUMP = 1e9;

export function bumpedTotals<T extends Draft<Totals>>(totals: T, bump: RevisionBump, nowMs: number): T {
  const { revision: before = 1 } = totals;
  // A watch that is up to date waits for the next revision, so that one must be compacted too.
  const automatic = nowMs * 1000 >= before + 2 ? nowMs * 1000 : before + FALLBACK_BUMP;
  const revision = bump === "auto" ? automatic : before + bump;
  if (revision > MAX_REVISION) {
    const cause = bump === "auto" ? `The clock, which says ${new Date(nowMs).toISOString()},` : "--bump-revision";
    throw new WhitewaterError("usage", `${cause} would raise the revision above ${MAX_REVISION}.`);
  }
  return { ...totals, revision, compactRevision: revision, hasBeenCompacted: true };
}
