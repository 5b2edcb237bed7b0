/**
 * Chooses the store of a recovery. A store with data stays in its own lineage. One without takes the history that the
 * destination leads to, if there is only one. Wherever two histories could be meant, the operator must name one. Taking
 * the newest would not do: after a disaster, that is often the backup of the new, empty installation.
 */

import { addFlags, formatTime, withRemedies } from "@coracle/base";
import { BackupError } from "../errors.ts";
import { formatLocation, isElsewhere, isSamePlace, type Location } from "../location.ts";
import { hasLog, lacksOnlyLeavingShards, newestMoment, restorableRanges } from "./coverage.ts";
import {
  firstSeenMs,
  isRehearsal,
  isRestoredSinceBackup,
  isWrittenAfter,
  lastRestore,
  lastSeenMs,
  lineageOf,
  placeOf,
  replacementsAt,
  storeRunningAt,
} from "./lineage.ts";
import { describeLastBases, summarizeStore } from "./listing.ts";
import { contains, formatRanges } from "./ranges.ts";
import type { Catalogue } from "./types.ts";

/** Who asks. With neither, only the destination decides. */
export interface Reader {
  /** The store that its backup agent archives to. */
  readonly runningStore?: string | undefined;
  /** Where it runs. The running store is the one that was last claimed there. */
  readonly location?: Location | undefined;
}

export interface RecoveryTarget extends Reader {
  /** Needed for a store outside the running one's lineage, or if several fit. */
  readonly store?: string | undefined;
  readonly shard?: number | undefined;
  /** Default: the newest restorable moment. Without a log, the last backup up to this time is taken. */
  readonly toTimeMs?: number | undefined;
}

export interface Choice {
  readonly catalogue: Catalogue;
  /** Undefined for the store's newest moment. */
  readonly toTimeMs: number | undefined;
}

interface Query extends RecoveryTarget {
  readonly catalogues: readonly Catalogue[];
  readonly nowMs: number;
}

export const runningStoreOf = (catalogues: readonly Catalogue[], reader: Reader): Catalogue | undefined =>
  reader.runningStore === undefined
    ? storeRunningAt(catalogues, reader.location)
    : catalogues.find(({ store }) => store === reader.runningStore);

export function storeNamed(catalogues: readonly Catalogue[], store: string): Catalogue {
  const named = catalogues.find((catalogue) => catalogue.store === store);
  if (named) return named;
  throw new BackupError("missing", `There are no backups of store ${store}.${choices({ catalogues }, catalogues)}`);
}

export function chooseStore(catalogues: readonly Catalogue[], target: RecoveryTarget, nowMs: number): Choice {
  if (target.store !== undefined) return { catalogue: storeNamed(catalogues, target.store), toTimeMs: target.toTimeMs };
  const running = runningStoreOf(catalogues, target);
  const query = { ...target, catalogues, nowMs, location: target.location ?? (running && placeOf(running)) };
  if (running && (running.hasData || running.parents.length > 0)) return chooseOwn(query, running);
  // After a disaster, the new and empty installation has the newest backups.
  const used = catalogues.filter(({ hasData }) => hasData);
  const choice = chooseAmong(query, headsOf(used.length > 0 ? used : catalogues, query.location));
  if (query.toTimeMs === undefined || !isRehearsal(choice.catalogue)) return choice;
  // A rehearsal that once ran here lacks what the real store was given meanwhile.
  const real = used.filter((other) => !isRehearsal(other) && momentIn(other, query, nowMs) !== undefined);
  if (real.length > 0) throw ambiguous(query, [...real, choice.catalogue]);
  return choice;
}

/** The moment that a store has for the target, if any. */
export function momentIn(catalogue: Catalogue, { shard, toTimeMs }: RecoveryTarget, nowMs: number): number | undefined {
  if (toTimeMs === undefined) return newestMoment(catalogue, shard);
  const ranges = restorableRanges(catalogue, shard);
  if (ranges.some((range) => contains(range, toTimeMs))) return toTimeMs;
  if (shard === undefined && lacksOnlyLeavingShards(catalogue, toTimeMs)) return toTimeMs;
  return hasLog(catalogue) || toTimeMs > nowMs ? undefined : ranges.findLast(({ toMs }) => toMs < toTimeMs)?.toMs;
}

function chooseOwn(query: Query, running: Catalogue): Choice {
  const { toTimeMs } = query;
  const rivals = toTimeMs === undefined ? rivalsOf(query, running) : [];
  if (rivals.length > 0) throw ambiguous(query, [...rivals, running]);
  const choice = findInLineage(query, running);
  if (choice) return choice;
  // A new chain has blocks at once, so it never looks empty. A time before its first can only mean its predecessor.
  const isNewChain = !hasLog(running) && running.parents.length === 0 && (toTimeMs ?? Infinity) < firstSeenMs(running);
  const former = predecessorsOf(query, running).filter((each) => !isElsewhere(placeOf(each), query.location));
  if (isNewChain && former.length > 0) return chooseAmong(query, headsOf(former, query.location));
  return { catalogue: running, toTimeMs };
}

/** Stores that have ended with data that the running one lacks. Until a restore, either may be the one that counts. */
function rivalsOf(query: Query, running: Catalogue): Catalogue[] {
  if (lastRestore(running)) return [];
  const abandoned = query.catalogues.filter((other) =>
    running.parents.some(
      ({ store, untilMs, atMs, reason }) =>
        store === other.store && (reason === "behind" || (lastSeenMs(other) <= atMs && isWrittenAfter(other, untilMs))),
    ),
  );
  const predecessors = predecessorsOf(query, running);
  if (running.parents.length === 0 && query.shard === undefined) return predecessors;
  // The disks may be those of a store that others have followed since.
  const hasFollowed = (other: Catalogue) =>
    isSamePlace(placeOf(other), placeOf(running)) && abandoned.some((each) => lastSeenMs(each) < lastSeenMs(other));
  return [...new Set([...predecessors.filter(hasFollowed), ...abandoned])].sort(
    (a, b) => lastSeenMs(b) - lastSeenMs(a),
  );
}

const predecessorsOf = ({ catalogues }: Query, running: Catalogue): Catalogue[] =>
  catalogues.filter((other) => other !== running && other.hasData && lastSeenMs(other) < firstSeenMs(running));

function findInLineage(query: Query, head: Catalogue): Choice | undefined {
  const { catalogues, toTimeMs, nowMs } = query;
  const lineage = lineageOf(catalogues, head);
  const covers = (catalogue: Catalogue) => momentIn(catalogue, query, nowMs) !== undefined;
  if (toTimeMs === undefined) {
    // Until its own backups have the data, the newest moment is the one that it has started from.
    const start = lineage[1];
    const isPending = !head.hasData || isRestoredSinceBackup(head);
    if (isPending && start && start.untilMs > 0 && start.untilMs < Infinity)
      return { catalogue: start.catalogue, toTimeMs: start.untilMs };
    return { catalogue: head, toTimeMs };
  }
  // Before a restore from another store, the time may mean what was restored, or what was replaced.
  const restored = catalogues.filter((other) =>
    head.parents.some(({ reason, store, atMs }) => reason === "restore" && store === other.store && toTimeMs < atMs),
  );
  const others = restored.filter((other) => other !== head && covers(other));
  if (others.length > 0 && covers(head)) throw ambiguous(query, [...others, head]);
  const found = lineage.find(({ catalogue, fromMs, untilMs }) => {
    const timeMs = momentIn(catalogue, query, nowMs);
    return timeMs !== undefined && contains({ fromMs, toMs: untilMs }, timeMs);
  });
  if (!found) return undefined;
  const replacements = replacementsAt(catalogues, found.catalogue, toTimeMs);
  if (replacements.length > 0) throw ambiguous(query, [...replacements, found.catalogue]);
  return { catalogue: found.catalogue, toTimeMs };
}

/** The ends of the histories that a new store at this location may want. */
function headsOf(stores: readonly Catalogue[], location: Location | undefined): readonly Catalogue[] {
  // A descendant elsewhere may be a recovery or a rehearsal, so it does not take its parent's place.
  const succeeds = (child: Catalogue, parent: Catalogue) =>
    (!isElsewhere(placeOf(child), placeOf(parent)) || isSamePlace(placeOf(child), location)) &&
    child.parents.some(
      ({ store, reason, atMs, untilMs }) =>
        store === parent.store &&
        lastSeenMs(parent) <= atMs &&
        (reason === "restore" || !isWrittenAfter(parent, untilMs)),
    );
  // A promotion says which it is. Its parent may go on archiving while it is closed.
  const hasTakenOver = (child: Catalogue, parent: Catalogue) =>
    child.parents.some(
      ({ store, promotion, untilMs }) =>
        store === parent.store && promotion && promotion !== "rehearsal" && !isWrittenAfter(parent, untilMs),
    );
  const isReplaced = (parent: Catalogue) =>
    stores.some((child) => child !== parent && (succeeds(child, parent) || hasTakenOver(child, parent)));
  const ends = stores.filter(
    (store) => !isReplaced(store) && (!isRehearsal(store) || isSamePlace(placeOf(store), location)),
  );
  const heads = ends.length > 0 ? ends : stores;
  const local = heads.filter((head) => isSamePlace(placeOf(head), location));
  const hasOutlived = (head: Catalogue, own: Catalogue) =>
    lastSeenMs(head) >= lastSeenMs(own) && lineageOf(stores, head).some(({ catalogue }) => catalogue === own);
  if (local.length === 0) return heads;
  return heads.filter((head) => !isElsewhere(placeOf(head), location) || local.some((own) => hasOutlived(head, own)));
}

function chooseAmong(query: Query, heads: readonly Catalogue[]): Choice {
  const [only, second] = heads;
  if (only && !second) return findInLineage(query, only) ?? { catalogue: only, toTimeMs: query.toTimeMs };
  if (query.toTimeMs === undefined) throw ambiguous(query, heads);
  const found = heads.flatMap((head) => findInLineage(query, head) ?? []);
  const [first] = found;
  if (!first) throw outOfRange(query.catalogues, undefined, query);
  // The time may choose among installations that followed each other in one place, but not among neighbours.
  const areNeighbours = (a: Catalogue, b: Catalogue) =>
    isElsewhere(placeOf(a), placeOf(b)) || (firstSeenMs(a) < lastSeenMs(b) && firstSeenMs(b) < lastSeenMs(a));
  const isSafe = found.length === heads.length || !heads.some((a) => heads.some((b) => a !== b && areNeighbours(a, b)));
  if (isSafe && found.every(({ catalogue }) => catalogue === first.catalogue)) return first;
  throw ambiguous(query, [...new Set([...found.map(({ catalogue }) => catalogue), ...heads])]);
}

const ambiguous = (query: Query, stores: readonly Catalogue[]): BackupError =>
  withRemedies(
    new BackupError("refused", `The destination has backups of several stores. Choose one:${choices(query, stores)}`),
    ...stores.map(({ store }) => addFlags("--store", store)),
  );

/** Names the ranges of the chosen store, and those of the others. */
export function outOfRange(
  catalogues: readonly Catalogue[],
  chosen: Catalogue | undefined,
  target: RecoveryTarget,
): BackupError {
  const { shard, toTimeMs } = target;
  const stores = catalogues.filter((each) => each !== chosen && each.hasData);
  const others = choices({ ...target, catalogues }, stores);
  const own = chosen && ` ${formatRanges(restorableRanges(chosen, shard))}.`;
  const ranges = own
    ? `${own}${others && ` That is store ${chosen.store}. The destination also has:${others}`}`
    : others;
  if (toTimeMs !== undefined) {
    const covers = (each: Catalogue) =>
      restorableRanges(each, shard).some(({ fromMs, toMs }) => fromMs <= toTimeMs && toTimeMs <= toMs);
    const error = new BackupError("out-of-range", `No backup covers ${formatTime(toTimeMs)}. Restorable:${ranges}`);
    return withRemedies(error, ...stores.filter(covers).map(({ store }) => addFlags("--store", store)));
  }
  return new BackupError(
    "missing",
    `A base backup is missing, or not finished yet. Restorable with --to-time:${ranges}`,
  );
}

function choices(query: Omit<Query, "nowMs">, stores: readonly Catalogue[]): string {
  const running = runningStoreOf(query.catalogues, query);
  const line = (catalogue: Catalogue) => {
    const notes = [
      describeLastBases(summarizeStore(catalogue, [], catalogue === running), query.shard),
      catalogue === running ? "the running store" : `in ${formatLocation(placeOf(catalogue))}`,
    ];
    return `\n  --store ${catalogue.store}  ${formatRanges(restorableRanges(catalogue, query.shard))} (${notes.join("; ")})`;
  };
  return stores.map(line).join("");
}
