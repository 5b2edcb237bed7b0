/**
 * Which store a standby follows. It goes along with promotions and restores, and never guesses between two histories.
 * Nor does it follow a fork by itself: its copy may then be the only one with writes that the source has lost. Pure.
 */
import { messageOf } from "@coracle/base";
import { chooseStore, storeNamed } from "../catalogue/choose.ts";
import { newestMoment } from "../catalogue/coverage.ts";
import { claimedAtMs, isRehearsal, lastRestore, lastSeenMs, placeOf } from "../catalogue/lineage.ts";
import type { Catalogue } from "../catalogue/types.ts";
import { BackupError, isBackupError } from "../errors.ts";
import type { Claim } from "../format/promotions.ts";
import type { CopyOrigin } from "../install/standby-protocol.ts";
import { isSamePlace } from "../location.ts";
import { type Evidence, outcomeOf, whoServes } from "../succession/who-serves.ts";
import { MINUTE_MS } from "../units.ts";

export interface Source {
  readonly store: string;
  readonly line: readonly string[];
  /** Set if another history has taken its place, which the operator has to choose. */
  readonly fork?: string | undefined;
  readonly forkedStore?: string | undefined;
  /** Set if another store has taken its place, which has no base backup in this archive. */
  readonly successor?: (Claim & { readonly movedAtMs: number; readonly isInArchive: boolean }) | undefined;
  /** A claim for which it has not closed, although its agent has had the time. */
  readonly ignored?: Claim | undefined;
  /** The promotions that have claimed its place, and are not completed. */
  readonly pending?: readonly (Claim & { readonly isAnswered: boolean })[];
}

export interface SourceQuery extends Evidence {
  /** The operator's choice. It is where the standby begins. */
  readonly named: string | undefined;
  /** What the members have. */
  readonly copies: readonly Pick<CopyOrigin, "store" | "line">[];
}

/** Throws `missing` or `refused`. */
export function chooseSource(query: SourceQuery): Source {
  const { catalogues, promotions } = query;
  try {
    const catalogue = lastSuccessor(query, startOf(query));
    const { store } = catalogue;
    const ignored = ignoredBy(query, catalogue);
    const { line, successor, pending } = whoServes(without(query, ignored), store);
    return {
      store,
      line,
      ignored: successor ? undefined : ignored[0],
      ...(!successor && forkOf(query, catalogue, line)),
      successor: successor && {
        ...successor,
        movedAtMs: outcomeOf(promotions.promoted, successor)?.atMs ?? successor.atMs,
        isInArchive: catalogues.some((each) => each.store === successor.store),
      },
      pending: pending.map((claim) => ({ ...claim, isAnswered: outcomeOf(promotions.closed, claim) !== undefined })),
    };
  } catch (cause) {
    if (!isBackupError(cause)) throw cause;
    throw new BackupError(cause.code, messageOf(cause).replaceAll("--store ", "--standby-store "), { cause });
  }
}

/** Only the source knows which keys it trusts, so this goes by what it does. Newest first. */
function ignoredBy(query: SourceQuery, source: Catalogue): Claim[] {
  const { successor } = whoServes(query, source.store);
  if (!successor || (source.owners.at(-1)?.closing ?? "any") === "any") return [];
  if (lastSeenMs(source) < successor.atMs + MINUTE_MS || hasTakenOver(query, source, successor)) return [];
  return [successor, ...ignoredBy(without(query, [successor]), source)];
}

/** A store that has existed has not taken over from a source that stays open and outlives it, as old disks may. */
function hasTakenOver(query: SourceQuery, source: Catalogue, claim: Claim): boolean {
  const { catalogues, promotions } = query;
  if (outcomeOf(promotions.closed, claim, [source.store])) return true;
  const successors = catalogues.filter(({ store }) => whoServes(query, store).own.includes(claim.store));
  if (successors.length === 0) return outcomeOf(promotions.closed, claim) !== undefined;
  return successors.some((each) => lastSeenMs(each) + MINUTE_MS >= lastSeenMs(source));
}

const without = (query: SourceQuery, claims: readonly Claim[]): SourceQuery => ({
  ...query,
  promotions: { ...query.promotions, claim: query.promotions.claim.filter((each) => !claims.includes(each)) },
});

function startOf(query: SourceQuery): Catalogue {
  const { catalogues, named, copies, nowMs } = query;
  const present = copies.find(({ line }) => named === undefined || line.includes(named))?.store ?? named;
  // After a move to another archive, only the claims there know the store that the members have.
  if (present !== undefined)
    return (
      catalogues.find(({ store }) => store === present) ??
      promotedFrom(query, present) ??
      storeNamed(catalogues, present)
    );
  const heads = new Set(catalogues.filter((each) => !isRehearsal(each)).map((each) => lastSuccessor(query, each)));
  return chooseStore(heads.size > 0 ? [...heads] : catalogues, {}, nowMs).catalogue;
}

function lastSuccessor(query: SourceQuery, start: Catalogue): Catalogue {
  const path = new Set([start]);
  for (const each of path) path.add(successorOf(query, each) ?? each);
  return [...path].at(-1) ?? start;
}

/** Only once it can be restored: until then, the old copy is the best there is. */
function successorOf(query: SourceQuery, catalogue: Catalogue): Catalogue | undefined {
  const isRestored = (other: Catalogue) =>
    lastRestore(other) !== undefined && whoServes(query, other.store).own.includes(catalogue.store);
  return (
    promotedFrom(without(query, ignoredBy(query, catalogue)), catalogue.store) ??
    query.catalogues.find((other) => isWhole(other) && hasTakenPlace(other, catalogue) && isRestored(other))
  );
}

function promotedFrom(query: SourceQuery, store: string): Catalogue | undefined {
  const name = whoServes(query, store).successor?.store;
  if (name === undefined) return undefined;
  const whole = query.catalogues.filter(isWhole);
  // A restore makes its claim before the agent knows under which name it will archive the result.
  return (
    whole.find((each) => each.store === name) ?? whole.find((each) => whoServes(query, each.store).own.includes(name))
  );
}

const isWhole = (catalogue: Catalogue): boolean => newestMoment(catalogue) !== undefined;

const hasTakenPlace = (other: Catalogue, catalogue: Catalogue): boolean =>
  isSamePlace(placeOf(other), placeOf(catalogue)) &&
  claimedAtMs(other) > claimedAtMs(catalogue) &&
  lastSeenMs(other) > lastSeenMs(catalogue);

function forkOf({ catalogues }: SourceQuery, catalogue: Catalogue, line: readonly string[]) {
  const [other] = catalogues
    .filter((each) => hasTakenPlace(each, catalogue) && !isRehearsal(each))
    .sort((a, b) => claimedAtMs(b) - claimedAtMs(a));
  if (!other) return {};
  // The name of an ancestor means the copies that the members have.
  const howToFollow = line.includes(other.store) ? "delete this standby, and create it again with" : "give";
  const fork =
    `The source now runs as store ${other.store}, which does not continue ${catalogue.store}, as after old or empty disks. ` +
    `The copies may have writes that it has lost. To keep them, promote with --close-other-store. To follow the new store, ${howToFollow} --standby-store ${other.store}.`;
  return { fork, forkedStore: other.store };
}
