import { slowMembersOf } from "@coracle/base/slow-members";
import type { Core } from "../core/core.ts";
import { awaitedVoters } from "../core/recovery.ts";
import type { Settings } from "../options.ts";
import type { RaftStatus } from "../types.ts";
import type { Folder } from "./folder.ts";

export function statusOf({ id, clusterId }: Settings, core: Core, folder: Folder, appliedIndex: number): RaftStatus {
  const { recovery, wasConfirmed, hasDiverged } = core.state;
  return {
    id,
    clusterId,
    role: core.role,
    term: core.term,
    leader: core.leader,
    firstIndex: core.base.index + 1,
    lastIndex: core.last,
    commitIndex: core.commit,
    appliedIndex,
    members: core.membership.members,
    committed: core.committedMembership,
    progress: core.progress(),
    logBytes: core.logBytes,
    snapshotIndex: folder.snapshots.newest?.meta.index ?? 0,
    isRecovering: recovery !== undefined,
    isConfirmed: wasConfirmed && !hasDiverged,
    awaitedVoters: recovery && core.leader === undefined ? awaitedVoters(core.state, recovery) : [],
    skippedEntries: folder.skipped,
    slowMembers: slowMembersOf(core.state.verdicts),
  };
}
