/** What survives a crash of a simulated member, and the ways in which a bad disk loses some of it. */
import { CellDisk, LogDisk } from "@coracle/sim";
import { EMPTY_MEMBERSHIP } from "../../src/core/membership.ts";
import type { RecoveryEvent, RestoredState, SnapshotMeta } from "../../src/core/types.ts";
import { type LogRecord, LogReplay } from "../../src/driver/replay.ts";

export interface State {
  readonly meta: SnapshotMeta;
  readonly values: ReadonlyMap<string, string>;
}

export const EMPTY: State = { meta: { index: 0, term: 0, membership: EMPTY_MEMBERSHIP }, values: new Map() };

export class MemberDisk {
  log = new LogDisk<LogRecord>();
  snapshot = new CellDisk<State>(EMPTY);
  /** The marks of the log's durable end and of the commit index. They are not synced. */
  marks = { durableEnd: 0, commit: 0 };
  /** Whether a checksum fails. */
  hasFlippedBit = false;
  isCopying = false;
  hasDiverged = false;

  get isDamaged(): boolean {
    return this.hasFlippedBit || this.log.lastIndex < this.marks.durableEnd;
  }

  /** Does what the driver's `Folder` does at a start. */
  recover(): RestoredState {
    const replay = new LogReplay();
    if (this.isDamaged) return { ...replay.result(EMPTY.meta), loss: "damaged" };
    const { log, hasDiverged } = this;
    for (const record of log.slice(log.firstIndex, log.lastIndex)) replay.add(record);
    const { isLogDiscarded, ...restored } = replay.result(this.snapshot.value.meta);
    if (isLogDiscarded) log.append([{ base: restored.base }, { hardState: restored.hardState }]);
    this.synced(log.lastIndex);
    const commit = Math.max(this.marks.commit, restored.applied);
    return { ...restored, commit, hasDiverged, loss: this.isCopying ? "copying" : undefined };
  }

  synced(index: number): void {
    this.log.synced(index);
    this.marks.durableEnd = this.log.durableIndex;
  }

  record({ type }: RecoveryEvent): void {
    if (type === "start-anew") Object.assign(this, new MemberDisk());
    if (type === "diverged") this.hasDiverged = true;
    else this.isCopying = type !== "caught-up";
  }

  loseTail(records: number): void {
    const { log } = this;
    log.truncateAfter(Math.max(log.firstIndex - 1, log.lastIndex - records));
  }

  /** Takes a volume snapshot, and returns the function that restores it. */
  save(): () => void {
    const { log, snapshot, marks, ...flags } = this;
    const copy = Object.assign(new MemberDisk(), flags, {
      marks: { ...marks },
      snapshot: new CellDisk(snapshot.value),
    });
    copy.log.reset(log.firstIndex);
    copy.log.append(log.slice(log.firstIndex, log.lastIndex));
    return () => void Object.assign(this, copy);
  }
}
