/** Which store a standby follows. It goes along with promotions and restores, and never guesses between two histories. Pure. */
import { messageOf } from "@coracle/base";
import { chooseStore, storeNamed } from "../catalogue/choose.ts";
import { newestMoment } from "../catalogue/coverage.ts";
import { claimedAtMs, isRehearsal, lastRestore, lastSeenMs, placeOf } from "../catalogue/lineage.ts";
import type { Catalogue } from "../catalogue/types.ts";
import { BackupError, isBackupError } from "../errors.ts";
import type { Claim } from "../format/promotions.ts";
import type { CopyOrigin } from "../install/standby-protocol.ts";
import { isSamePlace } from "../location.ts";
import { lineStatusOf } from "../succession/decide.ts";

export interface Source {
  readonly store: string;
  readonly line: readonly string[];
  /** Set if another history has taken its place, which the operator has to choose. */
  readonly fork?: string | undefined;
}

export interface SourceQuery {
  readonly catalogues: readonly Catalogue[];
  readonly claims: readonly Claim[];
  /** The operator's choice. It is where the standby begins. */
  readonly named: string | undefined;
  /** What the members have. */
  readonly copies: readonly Pick<CopyOrigin, "store" | "line">[];
  readonly nowMs: number;
}

/** Throws `missing` or `refused`. */
export function chooseSource(query: SourceQuery): Source {
  const { catalogues, claims } = query;
  try {
    const catalogue = lastSuccessor(query, startOf(query));
    const { store } = catalogue;
    return { store, line: lineStatusOf(catalogues, claims, store).line, fork: forkOf(query, catalogue) };
  } catch (cause) {
    if (!isBackupError(cause)) throw cause;
    throw new BackupError(cause.code, messageOf(cause).replaceAll("--store ", "--standby-store "), { cause });
  }
}

function startOf(query: SourceQuery): Catalogue {
  const { catalogues, named, copies, nowMs } = query;
  const present = copies.find(({ line }) => named === undefined || line.includes(named))?.store ?? named;
  if (present !== undefined) return storeNamed(catalogues, present);
  const heads = new Set(catalogues.filter((each) => !isRehearsal(each)).map((each) => lastSuccessor(query, each)));
  return chooseStore(heads.size > 0 ? [...heads] : catalogues, {}, nowMs).catalogue;
}

function lastSuccessor(query: SourceQuery, start: Catalogue): Catalogue {
  const path = new Set([start]);
  for (const each of path) path.add(successorOf(query, each) ?? each);
  return [...path].at(-1) ?? start;
}

/** Only once it can be restored: until then, the old copy is the best there is. */
function successorOf({ catalogues, claims }: SourceQuery, catalogue: Catalogue): Catalogue | undefined {
  const { isReplaced, lastClaim } = lineStatusOf(catalogues, claims, catalogue.store);
  const whole = catalogues.filter((each) => newestMoment(each) !== undefined);
  const promoted = isReplaced ? whole.find(({ store }) => store === lastClaim?.store) : undefined;
  const isRestored = (other: Catalogue) =>
    lastRestore(other) !== undefined && lineStatusOf(catalogues, claims, other.store).own.includes(catalogue.store);
  return promoted ?? whole.find((other) => hasTakenPlace(other, catalogue) && isRestored(other));
}

const hasTakenPlace = (other: Catalogue, catalogue: Catalogue): boolean =>
  isSamePlace(placeOf(other), placeOf(catalogue)) &&
  claimedAtMs(other) > claimedAtMs(catalogue) &&
  lastSeenMs(other) > lastSeenMs(catalogue);

function forkOf({ catalogues, claims }: SourceQuery, catalogue: Catalogue): string | undefined {
  const other = catalogues.find((each) => hasTakenPlace(each, catalogue) && !isRehearsal(each));
  if (!other || lineStatusOf(catalogues, claims, catalogue.store).isReplaced) return undefined;
  return (
    `The source now runs as store ${other.store}, which does not continue ${catalogue.store}, as after old or empty disks. ` +
    `The copies may have writes that it has lost. To keep them, promote with --force. To follow the new store, give --standby-store ${other.store}.`
  );
}
