/** How the stores of a destination are related: where each ran, what it descends from, and which one runs here. */
import { isSamePlace, type Location } from "../location.ts";
import { hasLog, onPresentClock } from "./coverage.ts";
import type { Catalogue, Parent } from "./types.ts";

/** The moments of one store that belong to a history. */
export interface Ancestor {
  readonly catalogue: Catalogue;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Between the members' clock and the agent's. */
const SKEW_MS = 5000;
/** A command records its restore within this time, or gives up. */
const RECORDED_WITHIN_MS = 300_000;

export const placeOf = ({ owners }: Catalogue): Location | undefined => owners.at(-1)?.location;
export const claimedAtMs = ({ owners }: Catalogue): number => owners.at(-1)?.atMs ?? 0;
export const firstSeenMs = ({ bases }: Catalogue): number => bases[0]?.facts.timeMs ?? Infinity;
export const lastRestore = ({ parents }: Catalogue): Parent | undefined =>
  parents.findLast(({ reason }) => reason === "restore");

/** Set if the store began as a standby. */
export const promotionOf = ({ parents }: Catalogue): Parent | undefined =>
  parents.findLast(({ promotion }) => promotion);
export const isRehearsal = (catalogue: Catalogue): boolean => promotionOf(catalogue)?.promotion === "rehearsal";

/** Adds the restores that only the log tells of. A fork's log may begin before the fork, with those of its parent. */
export function withLoggedRestores(
  recorded: readonly Parent[],
  logged: readonly Parent[],
  [firstOwner]: Catalogue["owners"],
): Parent[] {
  const isRecorded = (timeMs: number): boolean =>
    recorded.some(
      ({ reason, atMs }) => reason === "restore" && atMs > timeMs - SKEW_MS && atMs < timeMs + RECORDED_WITHIN_MS,
    );
  const unrecorded = logged.filter(({ atMs }) => atMs > (firstOwner?.atMs ?? 0) && !isRecorded(atMs));
  return [...recorded, ...unrecorded].sort((a, b) => a.atMs - b.atMs);
}

/** The last sign of life, whether or not that moment can be restored. */
export function lastSeenMs(catalogue: Catalogue): number {
  const { bases, branches } = onPresentClock(catalogue);
  return Math.max(bases.at(-1)?.facts.timeMs ?? 0, branches.at(-1)?.tip.untilMs ?? 0);
}

/**
 * The stores that served instead of this one at that time: in its place before its disks came back, or elsewhere after
 * a promotion. Its own archive does not show that it was away or closed: it looks like a time without writes.
 */
export function replacementsAt(catalogues: readonly Catalogue[], own: Catalogue, timeMs: number): Catalogue[] {
  // A fork's log may begin before the fork.
  const beganAtMs = (each: Catalogue) =>
    Math.max(firstSeenMs(each), each.parents.find(({ reason }) => reason !== "restore")?.atMs ?? 0);
  const spans = (each: Catalogue) => beganAtMs(each) <= timeMs && timeMs <= lastSeenMs(each);
  const ranHereBefore = (other: Catalogue) =>
    isSamePlace(placeOf(other), placeOf(own)) && claimedAtMs(other) < claimedAtMs(own);
  const successors = successorsAt(catalogues, own, timeMs);
  const hasReplaced = (other: Catalogue) => ranHereBefore(other) || (other !== own && successors.has(other));
  return spans(own) ? catalogues.filter((other) => other.hasData && spans(other) && hasReplaced(other)) : [];
}

/**
 * The standbys that had taken over from `own`'s place, unless `own` had begun anew since, and what has followed them.
 * A store follows by descent, or by running in the same place: after empty or old disks, it need not descend.
 */
function successorsAt(catalogues: readonly Catalogue[], own: Catalogue, timeMs: number): Set<Catalogue> {
  const sinceMs = Math.max(firstSeenMs(own), ...own.parents.map(({ atMs }) => atMs).filter((atMs) => atMs <= timeMs));
  const ranHere = catalogues.filter((each) => isSamePlace(placeOf(each), placeOf(own))).map(({ store }) => store);
  const isTakeover = ({ promotion, store = "", atMs, untilMs }: Parent): boolean =>
    promotion !== undefined &&
    promotion !== "rehearsal" &&
    ranHere.includes(store) &&
    atMs > sinceMs &&
    untilMs < timeMs;
  const follows = (later: Catalogue, earlier: Catalogue): boolean =>
    later.parents.some(({ store }) => store === earlier.store) ||
    (isSamePlace(placeOf(later), placeOf(earlier)) && lastSeenMs(later) > firstSeenMs(earlier));
  const successors = new Set(catalogues.filter(({ parents }) => parents.some(isTakeover)));
  for (const earlier of successors) for (const later of catalogues) if (follows(later, earlier)) successors.add(later);
  return successors;
}

/** Whether the store has archived data after this moment, and not only heartbeats. */
export function isWrittenAfter(catalogue: Catalogue, timeMs: number): boolean {
  if (!hasLog(catalogue) || timeMs < firstSeenMs(catalogue)) return catalogue.hasData && lastSeenMs(catalogue) > timeMs;
  return catalogue.branches.some(({ tip }) => tip.writtenMs > timeMs);
}

/** Whether the store's newest backups are from before a restore, so that the members need not continue them. */
export const isRestoredSinceBackup = (catalogue: Catalogue): boolean =>
  !hasLog(catalogue) && (lastRestore(catalogue)?.atMs ?? -1) >= lastSeenMs(catalogue);

/** The store that an agent here has claimed last. Undefined if another that claims this place has lived since. */
export function storeRunningAt(
  catalogues: readonly Catalogue[],
  location: Location | undefined,
): Catalogue | undefined {
  const [last, ...others] = catalogues
    .filter((catalogue) => isSamePlace(placeOf(catalogue), location))
    .sort((a, b) => claimedAtMs(b) - claimedAtMs(a));
  return last && others.every((other) => lastSeenMs(other) <= claimedAtMs(last) + SKEW_MS) ? last : undefined;
}

/**
 * The store and its ancestors, each only up to the fork. The history that it has now comes first; what a restore has
 * replaced comes after that. `followed` has the records that were taken already, since a store may restore itself.
 */
export function lineageOf(
  catalogues: readonly Catalogue[],
  catalogue: Catalogue,
  untilMs = Infinity,
  followed = new Set<Parent>(),
): Ancestor[] {
  const applies = (each: Parent) => !followed.has(each) && (each.reason !== "restore" || each.atMs <= untilMs);
  const record = catalogue.parents.findLast(applies);
  if (!record) return [{ catalogue, fromMs: 0, untilMs }];
  followed.add(record);
  const parent = catalogues.find(({ store }) => store === record.store);
  const replacesAll = record.reason === "restore" && record.shard === undefined;
  return [
    { catalogue, fromMs: replacesAll ? record.atMs : 0, untilMs },
    ...(parent ? lineageOf(catalogues, parent, record.untilMs, followed) : []),
    ...lineageOf(catalogues, catalogue, untilMs, followed),
  ];
}
