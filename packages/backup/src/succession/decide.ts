/**
 * Which of the stores that have followed each other may serve. Pure.
 *
 * A bucket offers no lock, and the old site may be out of reach, so nothing can prevent two stores for a while. But all
 * that can read the same claims reach the same verdict: the last claim of a line names the one store that stays open.
 *
 * - A store and what has replaced it in its own place, by a restore or on old disks, count as one.
 * - A line grows only by promotions. A rehearsal, and a restore or copy elsewhere, begin lines of their own.
 */
import { placeOf } from "../catalogue/lineage.ts";
import type { Catalogue, Tip } from "../catalogue/types.ts";
import type { RecordName } from "../format/names.ts";
import type { Claim, Cut, Outcome, Promotions, ShardEnd } from "../format/promotions.ts";
import { isElsewhere } from "../location.ts";
import type { LackedWrites } from "./status.ts";

export interface LineStatus {
  /** The store, and those that it has replaced in its own place. */
  readonly own: readonly string[];
  readonly line: readonly string[];
  readonly lastClaim: Claim | undefined;
  /** Whether that claim is for another store. */
  readonly isReplaced: boolean;
}

export const byName = (a: RecordName, b: RecordName): number =>
  a.atMs - b.atMs || (a.id < b.id ? -1 : Number(a.id > b.id));

export function lineStatusOf(catalogues: readonly Catalogue[], claims: readonly Claim[], store: string): LineStatus {
  const own = ownStores(catalogues, store);
  const inherited = claims.filter((claim) => own.includes(claim.store)).flatMap(({ line }) => line);
  const line = [...new Set([...own, ...inherited])];
  const lastClaim = lastClaimOf(claims, line);
  return { own, line, lastClaim, isReplaced: lastClaim !== undefined && !own.includes(lastClaim.store) };
}

export const claimsOf = (claims: readonly Claim[], line: readonly string[]): Claim[] =>
  claims.filter((claim) => claim.line.some((store) => line.includes(store)));

export const lastClaimOf = (claims: readonly Claim[], line: readonly string[]): Claim | undefined =>
  claimsOf(claims, line).at(-1);

export type FenceAction =
  | { readonly action: "close"; readonly claim: Claim }
  | { readonly action: "open" | "keep"; readonly claim: Claim | undefined };

/** What a store's agent does about the last claim. Part of the archive can close a store, but only all of it opens one. */
export function fenceActionOf(
  { isReplaced, lastClaim: claim }: LineStatus,
  location: Claim["location"] | undefined,
  { hasRecords, hasCatalogues }: { readonly hasRecords: boolean; readonly hasCatalogues: boolean },
): FenceAction {
  // Without the catalogues, the claim may be that of a store which this one has replaced in its place.
  if (isReplaced && claim && (hasCatalogues || isElsewhere(claim.location, location)))
    return { action: "close", claim };
  return { action: hasRecords && hasCatalogues ? "open" : "keep", claim };
}

function ownStores(catalogues: readonly Catalogue[], store: string): string[] {
  const named = (name: string | undefined) => catalogues.find((each) => each.store === name);
  // Iterating a set visits what is added meanwhile.
  const own = new Set([store]);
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

/** A time for a claim that is to be the last, whatever the clocks say. */
export const afterAll = (claims: readonly Claim[], nowMs: number): number =>
  Math.max(nowMs, (claims.at(-1)?.atMs ?? 0) + 1);

export const outcomeOf = (outcomes: readonly Outcome[], claim: Claim | undefined, stores?: readonly string[]) =>
  outcomes.findLast((each) => each.claim === claim?.id && (stores?.includes(each.store) ?? true));

/** Whether the claim's store may have served. One that opens a store again needs no promotion. */
export const hasTakenEffect = ({ promoted }: Promotions, claim: Claim): boolean =>
  claim.job === undefined || outcomeOf(promoted, claim) !== undefined;

/**
 * How much of a replaced store its successor has. Null while that is open. If the successor descends from another store,
 * it has nothing of this one.
 */
export function sharedWithSuccessor(
  records: Promotions,
  store: string,
  { lastClaim }: LineStatus,
): Cut["shards"] | null {
  if (!lastClaim || !hasTakenEffect(records, lastClaim)) return null;
  // The successor may have been replaced in turn.
  const seen = new Set<Claim>();
  for (let claim: Claim | undefined = lastClaim; claim && !seen.has(claim); ) {
    seen.add(claim);
    const { store: child, atMs }: Claim = claim;
    const began: Claim | undefined = records.claim.findLast(
      (each) => each.store === child && outcomeOf(records.promoted, each),
    );
    const cut: Outcome | undefined = outcomeOf(records.promoted, began);
    if (cut?.store === store) return cut.shards;
    claim = records.claim.findLast((each) => each.store === cut?.store && each.atMs < atMs);
  }
  return [];
}

export interface ShardLog {
  readonly shard: number;
  readonly timeline: string;
  readonly tip: Tip;
  /** Where its archive begins. */
  readonly start: ShardEnd;
}

/** Housekeeping, such as a new leader's entry, does not count by itself. But after a gap, any entry may be a write. */
export function lackedWrites(logs: readonly ShardLog[], shared: Cut["shards"]): LackedWrites[] {
  return logs.flatMap(({ shard, timeline, start, tip }) => {
    const end = shared.find((each) => each.shard === shard) ?? start;
    const [firstIndex, lastIndex] = [end.position.index + 1, tip.position.index];
    if (lastIndex < firstIndex || (timeline === end.timeline && tip.writtenMs === end.writtenMs)) return [];
    const toMs = tip.writtenMs || tip.untilMs;
    return { shard, firstIndex, lastIndex, fromMs: Math.min(end.untilMs, toMs), toMs };
  });
}
