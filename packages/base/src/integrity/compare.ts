/**
 * Compares the members of a replicated log while writes go on.
 *
 * A digest of the whole state at one index would pin that version for as long as a paced walk takes: hours, in which
 * the data file grows. So the state is compared in small parts. Each part is digested at an index of its own, the same
 * on all members, and a member's digest is the hash of its parts' digests.
 */
import { createHash, type Hash } from "node:crypto";
import type { Pace } from "./pace.ts";
import type { MemberDigest } from "./verdict.ts";

/** The digest of a few milliseconds' worth of a state. Where a part ends depends on the logical content alone. */
export interface PartDigest {
  readonly digest: string;
  /** The cursor of the next part; undefined after the last. */
  readonly next?: string | undefined;
  /** About how much of the state lies before `next`, from 0 to 1. */
  readonly progress?: number | undefined;
}

/** One part, as the members that answered had it at `index`. */
export interface PartDigests {
  readonly index: number;
  readonly byMember: ReadonlyMap<string, PartDigest>;
}

type Ask = (members: readonly string[], cursor: string | undefined) => Promise<PartDigests>;

/** A member that misses a part this often is left out of the comparison. */
const MAX_ATTEMPTS = 3;

/**
 * Walks the state by the cursors of `self`, the leader. Returns the digests of the members that answered for every
 * part, or none if `self` did not. It goes on after a difference: the members that agree on this part may differ in a
 * later one, and are then no majority to copy from.
 */
export async function compareMembers(
  ask: Ask,
  self: string,
  others: readonly string[],
  pace: Pace,
): Promise<MemberDigest[]> {
  const hashes = new Map<string, Hash>([self, ...others].map((member) => [member, createHash("sha256")]));
  for (let cursor: string | undefined; ;) {
    const { index, byMember } = await askAll(ask, [...hashes.keys()], cursor, pace);
    const own = byMember.get(self);
    if (!own) return [];
    for (const [member, hash] of hashes) {
      const part = byMember.get(member);
      if (part) hash.update(JSON.stringify([part.digest, part.next]));
      else hashes.delete(member);
    }
    if (own.next === undefined)
      return [...hashes].map(([member, hash]) => ({ member, index, digest: hash.digest("hex") }));
    cursor = own.next;
    await pace(own.progress);
  }
}

async function askAll(ask: Ask, members: string[], cursor: string | undefined, pace: Pace): Promise<PartDigests> {
  for (let attempt = 1; ; attempt++) {
    const answers = await ask(members, cursor);
    if (attempt === MAX_ATTEMPTS || members.every((member) => answers.byMember.has(member))) return answers;
    await pace();
  }
}
