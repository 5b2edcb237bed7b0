/**
 * Decides from the reports of a Raft group whether damage or empty disks keep it from electing, and what would be lost.
 *
 * An acknowledged write is on a majority of the voters, but that may be just the damaged ones. So an intact log is not
 * always a whole one. Raft's election restriction tells: a log has every committed entry if it is at least as up to date
 * as those of a majority. A damaged member counts for that majority if it knows where its log ended.
 */
import type { ElectionReport, IntegrityReport } from "./report.ts";

/** All lists hold the names of voters. */
export interface LostMajority {
  readonly intact: readonly string[];
  readonly damaged: readonly string[];
  /** They have not reported. */
  readonly silent: readonly string[];
  /** Whether the intact voters would be a majority together with the silent ones. */
  readonly canSilentHelp: boolean;
  /** The intact voters that are known to hold every acknowledged write. */
  readonly complete: readonly string[];
}

/** So many voters have lost their disks that no leader will ever be elected again. */
export interface LostQuorum {
  /** The voters whose pods run on empty disks. */
  readonly emptied: readonly string[];
  /** The members that still have data. */
  readonly survivors: readonly string[];
}

type Reporter = Pick<IntegrityReport, "member" | "election" | "emptyDisk">;

type LogEnd = NonNullable<ElectionReport["logEnd"]>;

const compare = (a: LogEnd, b: LogEnd): number => a.term - b.term || a.index - b.index;
const EMPTY_LOG: LogEnd = { term: 0, index: 0 };

/** Undefined if no member is damaged, or if the intact ones can elect a leader, from which the others then copy. */
export function findLostMajority(members: readonly Reporter[]): LostMajority | undefined {
  const reports = members.flatMap(({ member, election }) => (election ? { ...election, member } : []));
  if (reports.every(({ isIntact }) => isIntact) || findLostQuorum(members)) return undefined;
  if (reports.some(({ isIntact, hasLeader }) => isIntact && hasLeader)) return undefined;
  const voters = newestVoters(reports) ?? members.map(({ member, election }) => ({ id: election?.id, name: member }));
  const majority = Math.floor(voters.length / 2) + 1;
  const answered = reports.filter(({ id }) => voters.some((voter) => voter.id === id));
  const intact = answered.filter(({ isIntact }) => isIntact);
  const damaged = answered.filter(({ isIntact }) => !isIntact);
  // Of two voters, the damaged one votes for the other.
  const needed = voters.length === 2 ? 1 : majority;
  if (intact.length >= needed || damaged.length === 0) return undefined;
  const silent = voters.filter((voter) => !answered.some(({ id }) => id === voter.id)).map(({ name }) => name);
  const isComplete = ({ logEnd: own = EMPTY_LOG }: ElectionReport): boolean =>
    answered.filter(({ logEnd }) => logEnd && compare(logEnd, own) <= 0).length >= majority;
  const namesOf = (some: typeof reports) => some.map(({ member }) => member);
  return {
    intact: namesOf(intact),
    damaged: namesOf(damaged),
    silent,
    canSilentHelp: intact.length + silent.length >= needed,
    complete: namesOf(intact.filter(isComplete)),
  };
}

/** Undefined unless every pod has reported: a silent one may know of other voters. */
export function findLostQuorum(members: readonly Reporter[]): LostQuorum | undefined {
  if (members.some(({ election, emptyDisk }) => election?.hasLeader ?? emptyDisk === undefined)) return undefined;
  const reports = members.flatMap(({ member, election }) => (election ? { ...election, member } : []));
  const voters = newestVoters(reports) ?? reports[0]?.voters ?? [];
  // A voter that has just been admitted has an empty disk too, but under its own id.
  const emptied = voters.filter(({ id, name }) =>
    members.some(({ member, emptyDisk = id }) => member === name && emptyDisk !== id),
  );
  if (emptied.length === 0 || 2 * emptied.length < voters.length) return undefined;
  return { emptied: emptied.map(({ name }) => name).sort(), survivors: reports.map(({ member }) => member) };
}

/** As the most up-to-date intact log names them. Undefined if there is none. */
function newestVoters(reports: readonly ElectionReport[]): ElectionReport["voters"] | undefined {
  return reports
    .filter(({ isIntact, voters }) => isIntact && voters.length > 0)
    .sort((a, b) => compare(b.logEnd ?? EMPTY_LOG, a.logEnd ?? EMPTY_LOG))[0]?.voters;
}
