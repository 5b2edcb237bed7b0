/** Internal write operations for importing an RDB dump, such as restoring a stream's consumers and pending entries. */
import { OK, ReplyError } from "../../reply.ts";
import type { Edit } from "../edit.ts";
import { MAX_TIME_MS } from "../encoding/value.ts";
import type { Keyspace } from "../keyspace.ts";
import { type Args, at, count, quoted, refusal } from "./arguments.ts";
import { Groups, MAX_NAME_BYTES } from "./streams/groups.ts";
import { idIn, noGroup } from "./streams/options.ts";
import { Stream } from "./streams/stream.ts";

const timeIn = (word: Buffer | undefined): number => Math.min(count(word), MAX_TIME_MS);

/** Changes a stream's groups without a keyspace notification. The arguments begin with key, group and consumer. */
function changeGroups(space: Keyspace, args: Args, change: (groups: Groups) => void): typeof OK {
  const stream = Stream.at(space, at(args, 0));
  const groups = stream && new Groups(stream.parts);
  if (Math.max(at(args, 1).length, at(args, 2).length) > MAX_NAME_BYTES) throw refusal("a name is too long");
  if (!stream || !groups?.get(at(args, 1))) throw noGroup(args[0], args[1]);
  if (space.operation) space.operation = { ...space.operation, event: "" };
  change(groups);
  stream.save();
  return OK;
}

/** Arguments: key, group, consumer, when it was last seen, and when it last got an entry (0: never). */
const restoreConsumer: Edit = (space, args) => {
  const [group, name, seenAt, activeAt] = [at(args, 1), at(args, 2), timeIn(args[3]), timeIn(args[4])];
  return changeGroups(space, args, (groups) => {
    if (!groups.consumer(group, name)) groups.putConsumer(group, { name, seenAt, activeAt, pending: 0 });
  });
};

/**
 * Arguments: key, group, consumer, then id, time of delivery and number of deliveries for each entry. Unlike XCLAIM, it
 * also takes entries that the stream no longer has: their consumer must still learn that they are gone.
 */
const restorePending: Edit = (space, args) => {
  const [group, consumer] = [at(args, 1), at(args, 2)];
  const entries = Array.from({ length: Math.floor(args.length / 3) - 1 }, (_, i) => {
    const [id, time, deliveries] = args.slice(3 * i + 3, 3 * i + 6);
    return { id: idIn(id), deliveredAt: timeIn(time), deliveries: count(deliveries) };
  });
  return changeGroups(space, args, (groups) => {
    if (!groups.consumer(group, consumer)) throw refusal("no such consumer");
    groups.deliverAll(group, consumer, entries);
  });
};

/** Argument: a key. Fails if an earlier dump has created it, since the two collections would be merged. */
const restoreNew: Edit = (space, [key]) =>
  key && space.get(key)
    ? new ReplyError(`ERR the key "${quoted(key)}" of database ${space.index} is in more than one of the dumps`)
    : OK;

export const RESTORE_EDITS = {
  "restore-consumer": restoreConsumer,
  "restore-pending": restorePending,
  "restore-new": restoreNew,
} as const satisfies Record<string, Edit>;
