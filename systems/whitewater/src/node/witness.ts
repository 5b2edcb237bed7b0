/** What the witness in the cluster records of the store. */
import type { WitnessedData } from "@coracle/pod";
import type { RunningMember } from "../http/context.ts";
import { FIRST_REVISION } from "../store/keyspace.ts";

/**
 * The position counts the changes of keys and of users. The log's index would not do: every election raises it, so old
 * disks would reach the record by themselves. `coracle restore` raises the revision above any that was used.
 */
export const witnessedStore = (member: () => Pick<RunningMember, "raft" | "store"> | undefined): WitnessedData => ({
  record: "store",
  read() {
    const { raft, store } = member() ?? {};
    if (!raft || !store || store.isLoading) return undefined;
    return {
      store: raft.status().clusterId,
      position: store.revision - FIRST_REVISION + (store.accounts.revision - FIRST_REVISION),
      isRestored: store.isRestored,
    };
  },
});
