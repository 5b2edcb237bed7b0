/** Commands that change streams, except for their groups. */

import { OK, type Reply, ReplyError, wrongArity } from "../../../reply.ts";
import { type Edit, reportAs } from "../../edit.ts";
import { at, integer, readOptions, refusal } from "../arguments.ts";
import { type Id, idOf, LAST_ID, msOf, sequenceOf, textOfId } from "./ids.ts";
import { idIn, trimmingIn, type WantedId } from "./options.ts";
import { trimWith } from "./references.ts";
import { EMPTY_META, Stream } from "./stream.ts";

const MAX_SEQUENCE = 2n ** 64n - 1n;
const EXHAUSTED = "The stream has exhausted the last possible ID, unable to add more items";

function nextId({ id, isPartial }: WantedId, lastId: Id, now: number): Id {
  if (lastId === LAST_ID) throw refusal(EXHAUSTED);
  const ms = BigInt(now);
  if (id === undefined) return ms > msOf(lastId) ? idOf(ms, 0n) : lastId + 1n;
  const continues = isPartial && msOf(id) === msOf(lastId);
  if (continues && sequenceOf(lastId) < MAX_SEQUENCE) return lastId + 1n;
  if (continues || id <= lastId)
    throw refusal("The ID specified in XADD is equal or smaller than the target stream top item");
  return id;
}

/** XADD key [NOMKSTREAM] [trimming] id field value ... */
const add: Edit = (space, args, isV2) => {
  const key = at(args, 0);
  const { trimming, policy, createsStream, wanted, rest: fields } = trimmingIn(args.slice(1), true, isV2);
  if (fields.length === 0 || fields.length % 2 !== 0) return wrongArity("xadd");
  if (wanted.id === 0n && !wanted.isPartial) throw refusal("The ID specified in XADD must be greater than 0-0");
  const stream = Stream.at(space, key);
  if (!stream && !createsStream) return null;
  const id = nextId(wanted, stream?.lastId ?? EMPTY_META.lastId, space.timeMs);
  const changed = stream ?? Stream.make(space, key);
  changed.append(id, fields);
  if (trimming && trimWith(changed, trimming, policy) > 0) reportAs(space, "xadd xtrim");
  changed.save();
  return textOfId(id);
};

const remove: Edit = (space, [key, ...words]) => {
  const stream = Stream.at(space, key as Buffer);
  const ids = stream ? words.map((word) => idIn(word)) : [];
  const removed = ids.filter((id) => stream?.remove(id)).length;
  if (removed > 0) stream?.save();
  return removed;
};

const trim: Edit = (space, [key, ...words], isV2) => {
  const { trimming = {}, policy } = trimmingIn(words, false, isV2);
  const stream = Stream.at(space, key as Buffer);
  const removed = stream ? trimWith(stream, trimming, policy) : 0;
  if (removed > 0) stream?.save();
  return removed;
};

/** XSETID key last-id [ENTRIESADDED n] [MAXDELETEDID id] */
const setId: Edit = (space, [key, word, ...words]): Reply => {
  const lastId = idIn(word);
  const wanted: { added?: number; maxDeletedId?: Id } = {};
  readOptions(words, {
    ENTRIESADDED: [
      1,
      (value) => {
        wanted.added = integer(value);
        if (wanted.added < 0) throw refusal("entries_added must be positive");
      },
    ],
    MAXDELETEDID: [
      1,
      (value) => {
        const id = idIn(value);
        if (lastId < id) throw refusal("The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
        if (id > 0n) wanted.maxDeletedId = id;
      },
    ],
  });
  const stream = Stream.at(space, key as Buffer);
  if (!stream) return new ReplyError("ERR no such key");
  // No entry is beyond the last id. Each stream of a dump ends with this command, so the search is worth saving.
  const [newest] = lastId < stream.lastId ? stream.reader.range({ isReverse: true, limit: 1 }) : [];
  if (newest && lastId < newest.id)
    throw refusal("The ID specified in XSETID is smaller than the target stream top item");
  if (wanted.added !== undefined && wanted.added < stream.size)
    throw refusal("The entries_added specified in XSETID is smaller than the target stream length");
  // The last id of an empty stream may move backwards.
  const firstId = lastId < stream.meta.firstId ? 0n : stream.meta.firstId;
  stream.meta = { ...stream.meta, ...wanted, lastId, firstId };
  stream.save();
  return OK;
};

export const STREAM_EDITS = { xadd: add, xdel: remove, xtrim: trim, xsetid: setId } as const satisfies Record<
  string,
  Edit
>;
