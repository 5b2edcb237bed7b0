/**
 * A fast path for the frames that hold revisions, which are nearly all of a snapshot. It gives the same bytes as the
 * general encoder. A standby's promotion waits for one snapshot, so this is most of its time.
 */
import { sizeOfRow, varintSize, writeRow, writeVarint } from "../proto/rows.ts";
import { frame } from "./frames.ts";
import type { VersionRow } from "./records.ts";

const LIST_TAGS = { versions: 4 * 8 + 2, stagedVersions: 16 * 8 + 2 } as const;
/** A `VersionRow` is etcd's `KeyValue` with this field at its end. */
const SUB_TAG = 7 * 8;

export function versionFrame(list: keyof typeof LIST_TAGS, rows: readonly VersionRow[]): Buffer {
  // Only a backup from elsewhere can have brought such numbers.
  if (rows.some(({ createRevision, sub }) => createRevision < 0 || sub < 0)) return frame.encode({ [list]: rows });
  const tag = LIST_TAGS[list];
  const sizes = rows.map((row) => sizeOfRow(row) + (row.sub === 0 ? 0 : 1 + varintSize(row.sub)));
  const target = Buffer.allocUnsafe(sizes.reduce((sum, size) => sum + varintSize(tag) + varintSize(size) + size, 0));
  let offset = 0;
  for (let index = 0; index < rows.length; index++) {
    const row = rows[index]!;
    offset = writeRow(target, writeVarint(target, writeVarint(target, offset, tag), sizes[index]!), row);
    if (row.sub !== 0) offset = writeVarint(target, writeVarint(target, offset, SUB_TAG), row.sub);
  }
  return target;
}
