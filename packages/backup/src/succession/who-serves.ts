/**
 * Which of the stores that have followed each other may serve. Pure. Agents, standbys, `promote` and `restore` all ask here.
 *
 * A store and what has replaced it in its own place, by a restore or on old disks, count as one. A *line* is a store and
 * all whose place it has taken by promotions. A rehearsal, and a restore or copy elsewhere, begin lines of their own.
 * The last completed claim of a line names the store that serves. A later claim that is still pending closes that one too.
 *
 * Why this is safe, although a bucket has no lock, its replicas have no order, and the clocks differ:
 *
 * 1. Records never change, and their names give one order. Each claim repeats the line that it continues, so all stores
 *    of a line see the same claims. Hence all that have read the same records name the same store, and only that one.
 * 2. A standby completes its claim before it seals a copy, or, if it is forced to go on without the bucket, its agent
 *    does so afterwards. So a claim that stays pending has no store, and ending it can't leave two.
 * 3. Neither time nor the source's call-off ends a completed claim. A promotion that completes late still counts, and
 *    the source closes then. Only the standby can take it back, once it knows that none of its copies is sealed.
 * 4. Time ends only a claim that no store has closed for. The answer of a closed store is what lets a planned move
 *    complete, and nobody knows how late that news may arrive. So clocks decide only whether a store closes early.
 * 5. Whoever takes the place back, by a restore or by force, makes a claim that is later than all it has seen.
 *
 * What it can't do is tell a store of records that have not reached it. Until they do, two may serve. A lease in the
 * bucket, which the source must renew, would prevent that, but production would stop whenever bucket or agent does.
 */
import { placeOf } from "../catalogue/lineage.ts";
import type { Catalogue } from "../catalogue/types.ts";
import type { RecordName } from "../format/names.ts";
import type { Claim, Outcome, Promotions } from "../format/promotions.ts";
import { isElsewhere, isSamePlace } from "../location.ts";
import { MINUTE_MS } from "../units.ts";

/**
 * A planned move waits a minute for its source. The rest is for clocks and replicated buckets.
 * @limit backups: how long a standby's unfinished promotion stays valid | the original store ignores the promotion. If
 * that store has already stopped serving, it stays stopped
 */
export const CLAIM_LIFE_MS = 10 * MINUTE_MS;

export interface Evidence {
  readonly catalogues: readonly Catalogue[];
  readonly promotions: Promotions;
  readonly nowMs: number;
}

/** The store may serve unless it has a `successor`, or a claim is `pending`. */
export interface Verdict {
  /** The store, and those that it has replaced in its own place. */
  readonly own: readonly string[];
  readonly line: readonly string[];
  /** The line's last completed claim. */
  readonly holder: Claim | undefined;
  /** That claim, if it is another store's. */
  readonly successor: Claim | undefined;
  /** Later claims, whose promotions are not completed and have not ended. Oldest first. */
  readonly pending: readonly Claim[];
}

/** `restored` is a store that a restore is about to make its own. */
export function whoServes({ catalogues, promotions, nowMs }: Evidence, store: string, ...restored: string[]): Verdict {
  const own = ownStores(catalogues, [store, ...restored]);
  const standing = promotions.claim.filter((claim) => !isEnding(claim) && !isWithdrawn(promotions, claim));
  const inherited = standing.filter((claim) => own.includes(claim.store)).flatMap(({ line }) => line);
  const line = [...new Set([...own, ...inherited])];
  const claims = claimsOf(standing, line);
  const last = claims.findLastIndex((claim) => isCompleted(promotions, claim));
  const holder = claims[last];
  const hasEnded = (claim: Claim): boolean =>
    promotions.claim.some(({ callsOff }) => callsOff?.includes(claim.id)) ||
    // An earlier attempt of the standby that has been promoted there.
    isSamePlace(claim.location, holder?.location) ||
    (nowMs >= endOf(claim) && !outcomeOf(promotions.closed, claim));
  return {
    own,
    line,
    holder,
    successor: holder && !own.includes(holder.store) ? holder : undefined,
    pending: claims.slice(last + 1).filter((claim) => !own.includes(claim.store) && !hasEnded(claim)),
  };
}

/** The claim for which the store must be closed. */
export const closingClaimOf = ({ successor, pending }: Verdict): Claim | undefined => successor ?? pending.at(-1);

export const endOf = ({ atMs, endsAtMs = atMs + CLAIM_LIFE_MS }: Claim): number => endsAtMs;

/** Whether it only ends other claims. It has the form of one, which is how release 0.4.0 hands the place back. */
export const isEnding = ({ withdraws, callsOff }: Claim): boolean => withdraws !== undefined || callsOff !== undefined;

export const isWithdrawn = (promotions: Promotions, { id }: Claim): boolean =>
  promotions.claim.some(({ withdraws }) => withdraws === id);

/** Whether the claim's store may have served. One that is made by a running store needs no promotion. */
export const isCompleted = ({ promoted }: Promotions, claim: Claim): boolean =>
  claim.job === undefined || outcomeOf(promoted, claim) !== undefined;

export const claimsOf = (claims: readonly Claim[], line: readonly string[]): Claim[] =>
  claims.filter((claim) => claim.line.some((store) => line.includes(store)));

export const outcomeOf = (outcomes: readonly Outcome[], claim: Claim | undefined, stores?: readonly string[]) =>
  outcomes.findLast((each) => each.claim === claim?.id && (stores?.includes(each.store) ?? true));

export const byName = (a: RecordName, b: RecordName): number =>
  a.atMs - b.atMs || (a.id < b.id ? -1 : Number(a.id > b.id));

/** A time for a claim that is to be the last, whatever the clocks say. Those in between are for a withdrawal and a renewal. */
export const afterAll = (claims: readonly RecordName[], nowMs: number): number =>
  claims.reduce((timeMs, { atMs }) => Math.max(timeMs, atMs + 3), nowMs);

function ownStores(catalogues: readonly Catalogue[], stores: readonly string[]): string[] {
  const named = (name: string | undefined) => catalogues.find((each) => each.store === name);
  // Iterating a set visits what is added meanwhile.
  const own = new Set(stores);
  for (const name of own) {
    const child = named(name);
    for (const { store: parentName, reason, promotion } of child?.parents ?? []) {
      const parent = named(parentName);
      const isInPlace = child && parent && !promotion && !isElsewhere(placeOf(parent), placeOf(child));
      if (parentName && (reason === "behind" || (reason === "restore" && isInPlace))) own.add(parentName);
    }
  }
  return [...own];
}
