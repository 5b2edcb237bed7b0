/**
 * The acceptor in the Paxos-like agreement on the first cluster (see `types.ts`): how a pod's stored record changes on
 * `prepare`, `accept` and `form`. The result must be on the disk before the answer is sent. A vote's `roster` is the
 * proposed cluster, and its `seats` are the members, each identified by its disk's id.
 */
import {
  type Ballot,
  type BootstrapAction,
  type BootstrapState,
  compareBallots,
  type InitialCluster,
} from "./types.ts";

/** Returns the same object if nothing changes. */
export function applyAction(record: BootstrapState, action: BootstrapAction): BootstrapState {
  // Invariant 3 of `types.ts`: a disk that belongs to a cluster does not change, and its report names that cluster.
  if (record.cluster) return record;
  if (action.kind === "prepare" && compareBallots(action.ballot, record.promised) > 0)
    return { ...record, promised: action.ballot };
  if (action.kind === "accept" && compareBallots(action.vote.ballot, record.promised) >= 0)
    return { ...record, promised: action.vote.ballot, accepted: action.vote };
  if (action.kind === "form" && isNewest(record, action.vote.ballot) && hasMember(action.vote.roster, record.disk))
    return { ...record, cluster: action.vote.roster };
  return record;
}

/**
 * Whether this disk has accepted this ballot and promised nothing newer. A newer proposal may already rely on this disk
 * not belonging to a cluster.
 */
const isNewest = ({ promised, accepted }: BootstrapState, ballot: Ballot): boolean =>
  accepted !== undefined && compareBallots(accepted.ballot, ballot) === 0 && compareBallots(promised, ballot) === 0;

export const hasMember = ({ seats }: InitialCluster, disk: string): boolean => seats.some(({ id }) => id === disk);
