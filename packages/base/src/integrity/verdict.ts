/** Decides from members' digests who is wrong. */

/** A digest of one member's logical content, at an index of the log or a height of the chain. */
export interface MemberDigest {
  readonly member: string;
  readonly index: number;
  readonly digest: string;
}

export type DigestVerdict =
  /** Says nothing about members that gave no digest. */
  | { readonly kind: "equal" }
  /** A majority of all members agrees, and these differ from it. */
  | { readonly kind: "outvoted"; readonly members: readonly string[] }
  /** No majority says who is wrong, so nobody may be repaired. The members of one group agree. */
  | { readonly kind: "undecided"; readonly groups: readonly (readonly string[])[] };

/** `digests` are of the same index, one for each member. `memberCount` also counts those that gave none. */
export function judgeDigests(digests: readonly MemberDigest[], memberCount: number): DigestVerdict {
  const byDigest = new Map<string, string[]>();
  for (const { member, digest } of digests) byDigest.set(digest, [...(byDigest.get(digest) ?? []), member]);
  const groups = [...byDigest.values()].sort((a, b) => b.length - a.length);
  const [largest = [], ...others] = groups;
  if (others.length === 0) return { kind: "equal" };
  const isMajority = 2 * largest.length > Math.max(memberCount, digests.length);
  return isMajority ? { kind: "outvoted", members: others.flat() } : { kind: "undecided", groups };
}
