/** The Protocol Buffers records that snapshots and backups consist of. */
import { bool, bytes, id, int, key } from "../proto/fields.ts";
import { type Message, message } from "../proto/message.ts";

export interface LeaseRow {
  readonly id: bigint;
  readonly ttl: number;
  readonly renewals: number;
}

/** One revision of one key. Version 0 means that the key was deleted. */
export interface VersionRow {
  readonly key: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly value: Uint8Array;
  readonly lease: bigint;
  /** Its position among the changes of one revision. */
  readonly sub: number;
}

/** The header of a snapshot or backup: the counters of the store as a whole. */
export interface Totals {
  readonly revision: number;
  readonly compactRevision: number;
  /** The last applied index of the Raft log. */
  readonly index: number;
  readonly hasBeenCompacted: boolean;
}

export const leaseRow: Message<LeaseRow> = message("whitewater.Lease", { id: id(1), ttl: int(2), renewals: int(3) });
export const versionRow: Message<VersionRow> = message("whitewater.Version", {
  key: key(1),
  createRevision: int(2),
  modRevision: int(3),
  version: int(4),
  value: bytes(5),
  lease: id(6),
  sub: int(7),
});
export const totals: Message<Totals> = message("whitewater.Totals", {
  revision: int(1),
  compactRevision: int(2),
  index: int(3),
  hasBeenCompacted: bool(4),
});
