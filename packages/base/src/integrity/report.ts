/** What a member says about its stored data over HTTP. `coracle status`, `coracle verify` and drills read it. */

import type { Damage } from "../errors.ts";
import type { DiskCode } from "./disk-code.ts";
import type { Repair } from "./quarantine.ts";
import type { MemberDigest } from "./verdict.ts";

/** GET answers with an `IntegrityReport`. */
export const INTEGRITY_PATH = "/integrity";
/** POST starts a check at full speed, and answers with `{ run, check }`. It has ended once `lastCheck.number >= check`. */
export const VERIFY_PATH = "/integrity/verify";

export interface IntegrityProblem extends Damage {
  /**
   * - `damaged`: this member's data is corrupt or incomplete, and it waits for an intact member to copy from.
   * - `repairing`: it is copying.
   * - `diverged`: members differ, and nothing says which one is wrong.
   */
  readonly state: "damaged" | "repairing" | "diverged";
  /** Set if the member knows that it can't repair itself: what an operator must do, without the last full stop. */
  readonly remedy?: string;
  /** Since 0.5.0. */
  readonly code?: DiskCode | undefined;
}

/** What a member of a Raft group can contribute to an election. */
export interface ElectionReport {
  readonly id: string;
  /** False if it lacks entries that it has acknowledged. It then helps to elect nobody. */
  readonly isIntact: boolean;
  readonly hasLeader: boolean;
  /** As its own log names them. */
  readonly voters: readonly { readonly id: string; readonly name: string }[];
  /** Its last entry. For a damaged member, the last that it had before the damage; absent if its files don't tell. */
  readonly logEnd?: { readonly term: number; readonly index: number } | undefined;
}

export interface IntegrityReport {
  readonly member: string;
  /** The members of one group, such as a shard, hold the same data. */
  readonly group: string;
  /** Changes when the process restarts, and checks are numbered anew. */
  readonly run: string;
  readonly problem?: IntegrityProblem | undefined;
  /** Sentences about this member for an operator, such as why it can't lead. */
  readonly warnings?: readonly string[] | undefined;
  /** The share of the last 30 s in which it waited for a core. Absent if it has measured no wait. */
  readonly cpuWaitShare?: number | undefined;
  /** The last entry that it has applied. Only in systems that elect by a Lease. Since 0.5.0. */
  readonly appliedIndex?: number | undefined;
  /** Only in systems whose members elect their leader by majority. */
  readonly election?: ElectionReport | undefined;
  /** The id of its disk, while that belongs to no Raft group yet. Since 0.5.0. */
  readonly emptyDisk?: string | undefined;
  /** How much has arrived of the last copy of another member's data, in this run. Not all systems tell. */
  readonly copiedBytes?: number | undefined;
  /** About how long that copy is. Exact once it is installed. */
  readonly copyTotalBytes?: number | undefined;
  /** Of the check that is under way, from 0 to 1. */
  readonly progress?: number | undefined;
  /** The last check that ended, with the reason if it could not be completed, and the damage if it found some. */
  readonly lastCheck?:
    | { readonly number: number; readonly failure?: string | undefined; readonly damage?: Damage | undefined }
    | undefined;
  /** Since the end of the last complete check that found nothing. Absent if there was none in this run. */
  readonly intactAgoMs?: number | undefined;
  readonly digests: readonly MemberDigest[];
  /** How many repairs this volume has had. */
  readonly repairs: number;
  readonly lastRepair?: Repair | undefined;
}
