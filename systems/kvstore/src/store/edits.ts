/**
 * The implementations ("edits") of the commands that change collections, by name. The log holds their names and
 * arguments, so their behaviour must never change: answer and effect depend on the arguments and the keyspace alone.
 * Whatever depends on randomness or the clock is decided by the primary and passed as an argument.
 */
import { FIELD_EXPIRY_EDITS } from "./collections/fields/edits.ts";
import { GEO_EDITS } from "./collections/geo-edits.ts";
import { HASH_EDITS } from "./collections/hashes.ts";
import { LIST_EDITS } from "./collections/lists.ts";
import { RESTORE_EDITS } from "./collections/restore-edits.ts";
import { SET_EDITS } from "./collections/sets.ts";
import { SORT_EDITS } from "./collections/sort.ts";
import { SORTED_SET_EDITS } from "./collections/sorted-edits.ts";
import { STREAM_EDITS } from "./collections/streams/edits.ts";
import { GROUP_EDITS } from "./collections/streams/group-edits.ts";
import type { Edit } from "./edit.ts";
import { HYPERLOGLOG_EDITS } from "./hyperloglog/edits.ts";
import { METADATA_EDITS } from "./metadata.ts";
import { changeFields } from "./strings/bitfield.ts";
import { bitOp } from "./strings/bitmaps.ts";

export const EDITS: ReadonlyMap<string, Edit> = new Map(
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
