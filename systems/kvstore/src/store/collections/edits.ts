/**
 * The commands that change collections. The log holds their names and arguments, so the behaviour of a row must never
 * change: answer and effect depend on the arguments and the keyspace alone. Whatever depends on chance or the clock is
 * decided earlier and passed as an argument.
 */
import type { Reply } from "../../reply.ts";
import { BIT_EDITS } from "../bit-edits.ts";
import { HYPERLOGLOG_EDITS } from "../hyperloglog.ts";
import type { Keyspace } from "../keyspace.ts";
import { METADATA_EDITS } from "../metadata.ts";
import { FIELD_EXPIRY_EDITS } from "./fields/edits.ts";
import { GEO_EDITS } from "./geo-edits.ts";
import { HASH_EDITS } from "./hashes.ts";
import { LIST_EDITS } from "./lists.ts";
import { RESTORE_EDITS } from "./restore-edits.ts";
import { SET_EDITS } from "./sets.ts";
import { SORT_EDITS } from "./sort.ts";
import { SORTED_SET_EDITS } from "./sorted-edits.ts";
import { STREAM_EDITS } from "./streams/edits.ts";
import { GROUP_EDITS } from "./streams/group-edits.ts";

export type Edit = (space: Keyspace, args: readonly Buffer[]) => Reply;

/** By the command's name in lower case. */
export const EDITS: ReadonlyMap<string, Edit> = new Map(
  [
    // One per line.
    HASH_EDITS,
    FIELD_EXPIRY_EDITS,
    SET_EDITS,
    LIST_EDITS,
    SORTED_SET_EDITS,
    GEO_EDITS,
    SORT_EDITS,
    BIT_EDITS,
    HYPERLOGLOG_EDITS,
    STREAM_EDITS,
    GROUP_EDITS,
    METADATA_EDITS,
    RESTORE_EDITS,
  ].flatMap((edits) => Object.entries(edits)),
);
