/**
 * Maps each hash slot to its owner: of all ownership claims that a member has heard, the one with the highest epoch.
 */
import type { SlotClaim } from "./types.ts";

/** In order of the slots. Slots that nobody claims are left out. */
export function latestClaims(heard: readonly SlotClaim[]): readonly SlotClaim[] {
  // Between two neighbouring bounds, all slots have the same claims.
  const bounds = [...new Set(heard.flatMap(({ first, last }) => [first, last + 1]))].sort((a, b) => a - b);
  const indexOf = new Map(bounds.map((bound, index) => [bound, index]));
  const latest = new Array<SlotClaim | undefined>(bounds.length);
  for (const claim of heard.toSorted((a, b) => a.epoch - b.epoch))
    latest.fill(claim, indexOf.get(claim.first), indexOf.get(claim.last + 1));
  const claims: SlotClaim[] = [];
  for (const [index, claim] of latest.entries()) {
    if (!claim) continue;
    const before = latest[index - 1];
    const extendsPrevious = before?.shard === claim.shard && before.epoch === claim.epoch;
    const first = extendsPrevious ? (claims.pop() as SlotClaim).first : (bounds[index] as number);
    claims.push({ ...claim, first, last: (bounds[index + 1] as number) - 1 });
  }
  return claims;
}
