/** What `GET /v1/restore` and `GET /v1/restore/ID` answer. */
import type { MemberRoom } from "../kv/restore-room.ts";

/** The request by which members ask each other for their `Room`, as JSON. Earlier versions answer with nothing. */
export const RESTORE_ROOM = "restore-room";

export interface RestoreOutlook {
  readonly members: readonly MemberRoom[];
  readonly partBytes: number;
  /** The restore that is under way, or was interrupted. */
  readonly staged?: { readonly id: string; readonly label: string; readonly parts: number } | undefined;
}

export interface RestoreHeadway {
  /** How much of the backup this member has loaded, as the quota counts it. */
  readonly loadedBytes: number;
}
