/**
 * What a system supplies so that members without data install a backup themselves. Each stages a copy beside its own
 * files, from a stream of the agent. Only when all copies have the same digest are the members told to commit them.
 */
import type { Chunks } from "../destination/types.ts";
import type { BaseFacts, LogEntry, StagedCopy } from "../source.ts";

/** One restore. The members remember it, so that any later command can go on with it. */
export interface InstallJob {
  /** 32 random hex digits. */
  readonly id: string;
  /** What `BackupSource.describe` must say afterwards: `InstallSurvey.store`, or else `id`. */
  readonly store: string;
  readonly source: { readonly store: string; readonly timeMs: number };
  /** Set if only this shard is restored. */
  readonly shard?: number | undefined;
  /** The ids of the base backups. */
  readonly bases: readonly string[];
}

/** Like `ShardHistory`, from any point on. While the agent is away, reading waits. Read one part at a time. */
export interface RemoteHistory {
  readonly shard: number;
  readonly base: BaseFacts & { readonly files: readonly string[] };
  /** It ends only once the file's checksum has been found right. */
  read(name: string, offset?: number): Chunks;
  /** Up to the moment that is restored. Default: from the base on. */
  entries(afterIndex?: number): AsyncIterable<readonly LogEntry[]>;
}

export interface StageContext {
  readonly job: InstallJob;
  /** For the copy. It has what an interrupted `stage` of the same job has left. */
  readonly dir: string;
  readonly signal: AbortSignal;
  /** Reports how much of the work after the last entry is done, from 0 to 1. */
  onChecked(share: number): void;
}

export interface InstallerState {
  /**
   * - `waiting`: it has nothing that was acknowledged to a client. Unless `emptyStore` is set, it serves none.
   * - `starting`: it can't tell yet. The agent asks again.
   * - `installed`: it has committed this job, and its group serves that data.
   * - `occupied`: it has other data. Its staged copy is deleted.
   */
  readonly kind: "waiting" | "starting" | "installed" | "occupied";
  /** A phrase that follows the member's name, such as "has data". */
  readonly reason?: string | undefined;
  /**
   * The id of the running store, if it is `waiting` only because that is empty. It then refuses clients while
   * `InstallReceiver.isHolding`. A write may still get in, so its `commit` must do nothing after one.
   */
  readonly emptyStore?: string | undefined;
}

/** A member's part. */
export interface Installer {
  /** `job` is the last that this member has begun. Must be cheap. */
  state(job: InstallJob | undefined): InstallerState;
  /** How much more its disk may take. */
  freeBytes(): Promise<number>;
  /** Builds and checks the copy, and makes it durable. If it rejects before the signal aborts, `dir` is emptied. */
  stage(context: StageContext, history: RemoteHistory): Promise<StagedCopy>;
  /**
   * Makes the copy the member's data. It is called on all `members` of the shard, only while `waiting`, and again and
   * again until they are `installed`. It may restart the process. What is left in `dir` then is deleted.
   */
  commit(order: CommitOrder): Promise<void>;
}

export interface CommitOrder extends Pick<StageContext, "job" | "dir"> {
  readonly copy: StagedCopy;
  readonly members: readonly string[];
}
