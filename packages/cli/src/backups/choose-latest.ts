/**
 * Decides what "latest" means for a system with a backup agent: the newest of its archive and its single backups. Pure.
 *
 * The archive knows whose data it has, and a single backup does not. So one that is newer than the archive is taken only
 * while the archive's store is the one that serves. Otherwise it may be a backup of emptied disks, and the operator
 * chooses.
 */
import { isSamePlace, type StoreListing } from "@coracle/backup/archive";

export interface Candidate {
  readonly source: "agent" | "job" | "local";
  /** For `--from`. */
  readonly from: string;
  /** For `--store`. Only set if the archive has several that may be meant. */
  readonly store?: string;
  /** Says where it is, after "the newest is". */
  readonly title: string;
  readonly timeMs: number;
  /** It was taken at another address, which may be another cluster's. */
  readonly isFromElsewhere?: boolean;
}

export interface ArchiveState {
  /** What a restore from the agent would take. Undefined if nothing is restorable, or a store must be named. */
  readonly newest: Candidate | undefined;
  readonly needsStore: boolean;
  /** Whether the store of `newest` is the installed one, and has a ready member. */
  readonly isServing: boolean;
  /** If the store of `newest` never had data: since when it is archived. */
  readonly emptySinceMs?: number | undefined;
}

export type Choice =
  | { readonly chosen: Candidate; readonly others: readonly Candidate[] }
  | { readonly doubt: string; readonly others: readonly Candidate[] };

export function chooseLatest(archive: ArchiveState, backups: readonly Candidate[]): Choice {
  const { newest, emptySinceMs = Infinity } = archive;
  const singles = newestOfEachSource(backups.filter(({ timeMs }) => timeMs < emptySinceMs));
  const isEmpty = archive.emptySinceMs !== undefined && singles.length > 0;
  const archived = isEmpty ? undefined : newest;
  const all = [...(archived ? [archived] : []), ...singles].sort((a, b) => b.timeMs - a.timeMs);
  const [first, ...others] = all;
  if (archive.needsStore) return { doubt: "The archive has several stores that may be meant.", others: all };
  if (!first) return { doubt: "There is no backup yet.", others: [] };
  if (first.isFromElsewhere) return { doubt: "The newest backup may be of another cluster.", others: all };
  if (archived && first !== archived && !archive.isServing)
    return {
      doubt: "The newest backup is newer than the archive, but may be of another or an emptied store.",
      others: all,
    };
  return { chosen: first, others };
}

/**
 * The store whose data the members miss: the last that had any in this place. Undefined if the archive can't tell, or
 * if the running store has no backup yet, since the one before it has a history that was given up.
 */
export function lostStoreIn(stores: readonly StoreListing[]): StoreListing | undefined {
  const running = stores.find(({ isRunning }) => isRunning);
  if (!running) return undefined;
  // One that can't be restored does not say when it ended. That was before the running one got its data.
  const isPast = (store: StoreListing) => store !== running && store.restorableAtMs === null && running.hasData;
  const [last] = stores
    .filter((store) => !isPast(store))
    .filter(({ hasData, location }) => hasData && isSamePlace(location ?? undefined, running.location ?? undefined))
    .sort((a, b) => (b.restorableAtMs ?? Infinity) - (a.restorableAtMs ?? Infinity));
  const isBlank = !running.hasData && !running.parents?.length;
  return last?.restorableAtMs && (last === running || isBlank) ? last : undefined;
}

const newestOfEachSource = (backups: readonly Candidate[]): Candidate[] => {
  const byAge = backups.toSorted((a, b) => b.timeMs - a.timeMs);
  const isAlike = (a: Candidate, b: Candidate) => a.source === b.source && !a.isFromElsewhere === !b.isFromElsewhere;
  return byAge.filter((backup) => byAge.find((other) => isAlike(backup, other)) === backup);
};

/** The time in the name of a backup, such as `mezo-20270105T115958Z-block-7`. NaN if it has none. */
export const timeInName = (name: string): number =>
  Date.parse(/\d{8}T\d{6}Z/.exec(name)?.[0].replace(/^(....)(..)(..)T(..)(..)/, "$1-$2-$3T$4:$5:") ?? "");
