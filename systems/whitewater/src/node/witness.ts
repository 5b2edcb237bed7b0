/** What the witness in the cluster records of the store. */
import type { WitnessedData } from "@coracle/pod";
import type { RaftStatus } from "@coracle/raft";
import type { RunningMember } from "../http/context.ts";
import { FIRST_REVISION } from "../store/keyspace.ts";

/**
 * The position counts the changes of keys and of users. The log's index would not do: every election raises it, so old
 * disks would reach the record by themselves. `coracle restore` raises the revision above any that was used.
 */
export function witnessedStore(member: () => Pick<RunningMember, "raft" | "store"> | undefined): WitnessedData {
  // Once is enough: a loss must stay known while later entries, such as those of a restore, are being applied.
  const caughtUp = new WeakSet<RunningMember["raft"]>();
  return {
    record: "store",
    read() {
      const { raft, store } = member() ?? {};
      if (!raft || !store || store.isLoading) return undefined;
      const status = raft.status();
      if (hasCaughtUp(status)) caughtUp.add(raft);
      return {
        store: status.clusterId,
        position: store.revision - FIRST_REVISION + (store.accounts.revision - FIRST_REVISION),
        isRestored: store.isRestored,
        isCatchingUp: !caughtUp.has(raft),
        isConfirmed: status.isConfirmed === true,
        awaits: status.awaitedVoters,
      };
    },
  };
}

/** A start begins at the last snapshot. Only after the whole log does the position say what the disk and its peers have. */
const hasCaughtUp = ({ isRecovering, appliedIndex, lastIndex }: RaftStatus): boolean =>
  !isRecovering && appliedIndex >= lastIndex;
