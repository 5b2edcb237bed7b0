/**
 * Makes the members' copies the store's content, with two small entries in the log:
 *
 * 1. One begins a restore that gets no parts (`isLocal`).
 * 2. Each member stages its own copy, writes a snapshot, which includes that, and drops its log.
 * 3. Once every member has said that it has, the leader finishes the restore. For a promotion, a majority is enough.
 *
 * So the log no longer explains the state, but nobody can replay it: whoever restarts or joins begins with a snapshot that
 * has the copy, and the backup agent with a base backup. A member that comes to step 3 without the copy gives up its
 * state, and is sent such a snapshot.
 *
 * @format whitewater: `install/`, and a restore with `isLocal`
 * In such a restore, each member loads the backup itself. This folder contains a record of the restore and,
 * temporarily, the member's copy. The restored keys are only in Raft's snapshot, not in the log.
 * @since 0.4.0: the folder, and such a restore, which needs all members. Older releases ignore the folder, and can open
 * the store once it is serving clients.
 * @since 0.5.0: promoting a standby needs only a majority. A member of 0.4.0 that missed the promotion stops, and needs
 * an empty disk.
 */
import type { Member, RaftMember } from "@coracle/raft";
import { WhitewaterError } from "../errors.ts";
import type { StagedRestores } from "../kv/types.ts";
import { askOthers } from "../membership/features.ts";
import type { StagedRestore } from "../store/staged-restore.ts";
import type { LocalBackup, Store } from "../store/types.ts";

/** The request by which the leader asks for `LocalRestore.prepared`. */
export const PREPARED_RESTORE = "prepared-restore";
const ASK_TIMEOUT_MS = 5000;

export interface LocalRestoreParts {
  readonly raft: Pick<RaftMember, "status" | "request" | "readBarrier" | "compactLog">;
  readonly store: Store;
  readonly restores: Pick<StagedRestores, "begin" | "finish">;
}

export class LocalRestore {
  readonly #parts: LocalRestoreParts;
  /** Set while the staged copy is only in memory, or the log from before it is still kept. */
  #unsaved: StagedRestore | undefined;

  constructor(parts: LocalRestoreParts) {
    this.#parts = parts;
  }

  /** Names the restore whose copy is in this member's snapshot. Empty if there is none. */
  get prepared(): string {
    const staged = this.#parts.store.stagedRestore;
    return staged?.isLocal && staged.metadata?.totals && staged !== this.#unsaved ? staged.label : "";
  }

  /**
   * Takes the steps that are possible now. Call it on every member until the restore is finished, never twice at once.
   * `names` are the members that take part, if not all do.
   */
  async advance(
    id: string,
    load: (beganAtMs: number) => Promise<LocalBackup>,
    names?: readonly string[],
  ): Promise<void> {
    const { raft, store, restores } = this.#parts;
    await raft.readBarrier();
    if (store.lastRestoreId === id) return;
    // The first proposal counts, so all members raise the revision by the same clock.
    if (store.stagedRestore?.id !== id)
      await restores.begin(undefined, true, { id, label: `${Date.now()}-${id}`, isLocal: true });
    const begun = store.stagedRestore;
    if (begun?.id !== id) return;
    if (!begun.metadata?.totals)
      this.#unsaved = store.stageLocally(begun, await load(Number.parseInt(begun.label, 10)));
    if (this.#unsaved) await this.#save();
    const { role, leader, members } = raft.status();
    const isLeaderLeftOut = members.some(({ id, name }) => id === leader && names?.includes(name) === false);
    if ((role === "leader" || isLeaderLeftOut) && (await this.#areAllPrepared(begun.label, names)))
      await restores.finish({ id, parts: 0, sum: 0, isFirst: true });
  }

  async #save(): Promise<void> {
    const { raft, store } = this.#parts;
    const index = store.applied();
    await raft.compactLog?.();
    if (raft.status().firstIndex <= index) throw new WhitewaterError("lagging", "another member still needs the log");
    this.#unsaved = undefined;
  }

  async #areAllPrepared(label: string, names: readonly string[] | undefined): Promise<boolean> {
    const { raft } = this.#parts;
    const takesPart = ({ name }: Member) => names?.includes(name) ?? true;
    const others = await askOthers(raft, PREPARED_RESTORE, ASK_TIMEOUT_MS, takesPart);
    // Read afterwards: one may have joined meanwhile.
    const { id: self, members } = raft.status();
    const answerOf = (id: string) => (id === self ? this.prepared : others.find((other) => other.id === id)?.answer);
    const voters = members.filter(({ isLearner }) => !isLearner);
    const isMajority = 2 * voters.filter(takesPart).length > voters.length;
    return isMajority && members.filter(takesPart).every(({ id }) => answerOf(id) === label);
  }
}
