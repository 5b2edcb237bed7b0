/**
 * The implementations ("edits") of the commands that change collections, by name. The log holds their names and
 * arguments, so their behaviour must never change: answer and effect depend on the arguments and the keyspace alone.
 * Whatever depends on randomness or the clock is decided by the primary and passed as an argument.
 */
import { NULL_ARRAY } from "../../reply.ts";
import { COMBINED_FIELD_EDITS } from "../collections/fields/combined-edits.ts";
import { FIELD_EXPIRY_EDITS } from "../collections/fields/edits.ts";
import { GEO_EDITS } from "../collections/geo-edits.ts";
import { HASH_EDITS } from "../collections/hashes.ts";
import { LIST_EDITS } from "../collections/lists.ts";
import { RESTORE_EDITS } from "../collections/restore-edits.ts";
import { SET_EDITS } from "../collections/sets.ts";
import { SORT_EDITS } from "../collections/sort.ts";
import { SORTED_SET_EDITS } from "../collections/sorted-edits.ts";
import { STREAM_EDITS } from "../collections/streams/edits.ts";
import { GROUP_EDITS } from "../collections/streams/group-edits.ts";
import { REDELIVERY_EDITS } from "../collections/streams/redelivery.ts";
import { REFERENCE_EDITS } from "../collections/streams/references.ts";
import { type Edit, V2_SUFFIX } from "../edit.ts";
import { hasSplitStrings } from "../format-mark.ts";
import { HYPERLOGLOG_EDITS } from "../hyperloglog/edits.ts";
import { METADATA_EDITS } from "../metadata.ts";
import { changeFields } from "../strings/bitfield.ts";
import { bitOp } from "../strings/bitmaps.ts";
import { incrementWithin } from "../strings/bounded-increment.ts";
import { CONDITIONAL_EDITS } from "../strings/conditions.ts";
import { splitStrings } from "../strings/write.ts";

const REDIS_7_EDITS: ReadonlyMap<string, Edit> = new Map(
  [
    HASH_EDITS,
    FIELD_EXPIRY_EDITS,
    SET_EDITS,
    LIST_EDITS,
    SORTED_SET_EDITS,
    GEO_EDITS,
    SORT_EDITS,
    { bitop: bitOp, bitfield: changeFields },
    HYPERLOGLOG_EDITS,
    STREAM_EDITS,
    GROUP_EDITS,
    METADATA_EDITS,
    RESTORE_EDITS,
  ].flatMap((edits) => Object.entries(edits)),
);

const WITH_V2 = "bitop hexpire hpexpire hexpireat hpexpireat zunionstore zinterstore geosearchstore xadd xtrim";

const REDIS_8_EDITS: Readonly<Record<string, Edit>> = {
  ...CONDITIONAL_EDITS,
  increx: incrementWithin,
  ...COMBINED_FIELD_EDITS,
  ...REFERENCE_EDITS,
  ...REDELIVERY_EDITS,
  ...Object.fromEntries(WITH_V2.split(" ").map((name) => [name + V2_SUFFIX, REDIS_7_EDITS.get(name) as Edit])),
};

/**
 * The first use sets the mark of split strings, which came with the same release. It keeps older programs away from
 * this log, and tells later primaries that they need not wait for an absent member's version (server/access.ts).
 */
const marking =
  (edit: Edit): Edit =>
  (space, args) => {
    const reply = edit(space, args, true);
    // A read of a stream that finds nothing is not logged, so it must change nothing.
    if (reply !== NULL_ARRAY && !hasSplitStrings(space.parts)) splitStrings(space, []);
    return reply;
  };

export const EDITS: ReadonlyMap<string, Edit> = new Map([
  ...REDIS_7_EDITS,
  ...Object.entries(REDIS_8_EDITS).map(([name, edit]) => [name, marking(edit)] as const),
]);
