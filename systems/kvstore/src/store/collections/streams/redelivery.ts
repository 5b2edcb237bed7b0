/** XNACK, which gives pending entries back to their group, and XREADGROUP's CLAIM, which delivers idle ones again. */
import { fromLatin1 } from "../../../buffers.ts";
import { NULL_ARRAY, type Reply } from "../../../reply.ts";
import { type Edit, reportAs } from "../../edit.ts";
import { chargeMemory, exemptFromMemoryLimit, meteredCompare, OBJECT_BYTES } from "../../meter.ts";
import { type Args, at, integer, integerFrom, keyword, quoted, refusal } from "../arguments.ts";
import { checkedName, GROUP_EDITS, openForConsumer, touchConsumer } from "./group-edits.ts";
import { deliveriesReply, GroupsReader, MAX_DELIVERIES, NO_OWNER, type PendingEntry } from "./groups.ts";
import { type Id, LAST_ID, textOfId } from "./ids.ts";
import { IN_XREADGROUP, idIn } from "./options.ts";
import type { StreamReader } from "./stream.ts";

type CountChange = (deliveries: number) => number;

const RELEASE_MODES: ReadonlyMap<string, CountChange> = new Map<string, CountChange>([
  ["SILENT", (deliveries) => (deliveries === MAX_DELIVERIES ? deliveries : Math.max(0, deliveries - 1))],
  ["FAIL", (deliveries) => deliveries],
  ["FATAL", () => MAX_DELIVERIES],
]);

interface Release {
  readonly ids: readonly Id[];
  readonly changeCount: CountChange;
  readonly isForced: boolean;
}

/** A mode, then IDS numids id..., [RETRYCOUNT count] and [FORCE] in any order. */
function releaseIn([mode, ...words]: Args): Release {
  let changeCount = RELEASE_MODES.get(keyword(mode));
  if (!changeCount) throw refusal("mode must be SILENT, FAIL, or FATAL");
  let ids: Args | undefined;
  let isForced = false;
  for (let i = 0; i < words.length; i++) {
    const [option, hasValue] = [keyword(words[i]), i + 1 < words.length];
    if (option === "FORCE") isForced = true;
    else if (option === "IDS" && hasValue) {
      const count = integerFrom(1, words[++i], "numids must be a positive integer");
      if (i + count >= words.length) throw refusal("number of IDs doesn't match numids");
      ids = words.slice(i + 1, i + 1 + count);
      i += count;
    } else if (option === "RETRYCOUNT" && hasValue) {
      const count = integer(words[++i]);
      if (count < 0) throw refusal("Invalid RETRYCOUNT value, must be >= 0");
      changeCount = () => count;
    } else throw refusal(`Unrecognized XNACK option '${quoted(words[i])}'`);
  }
  if (!ids) throw refusal("syntax error, expected IDS keyword");
  return { ids: ids.map((word) => idIn(word)), changeCount, isForced };
}

/** XNACK key group mode options... */
const release: Edit = (space, [key, name, ...words]) => {
  const { stream, groups, group } = openForConsumer(space, key, name);
  const { ids, changeCount, isForced } = releaseIn(words);
  let released = 0;
  for (const id of ids) {
    const old = groups.pendingAt(group.name, id);
    if (!old && !(isForced && stream.reader.has(id))) continue;
    groups.release(group.name, id, changeCount(old?.deliveries ?? 0));
    released++;
  }
  if (released > 0) stream.save();
  return released;
};

/**
 * Up to `max` pending entries that still exist and were delivered by `latest`, the longest idle first. No table has
 * that order, so this reads all of the group's.
 */
export function longestIdle(stream: StreamReader, group: Buffer, latest: number, max: number): PendingEntry[] {
  const byTime = meteredCompare<PendingEntry>((a, b) => a.deliveredAt - b.deliveredAt);
  let found: PendingEntry[] = [];
  let cutoff = latest;
  for (const entry of exemptFromMemoryLimit(new GroupsReader(stream.parts).pending(group))) {
    if (entry.deliveredAt > cutoff || !stream.has(entry.id)) continue;
    if (found.push(entry) <= max) chargeMemory(2 * OBJECT_BYTES);
    if (found.length < 2 * max) continue;
    found = found.sort(byTime).slice(0, max);
    cutoff = (found.at(-1) as PendingEntry).deliveredAt - 1;
  }
  return found.sort(byTime).slice(0, max);
}

/** Whether the group has entries that were never delivered, or released ones. It reads only a few rows. */
export function hasUnownedEntries(stream: StreamReader, name: Buffer): boolean {
  const groups = new GroupsReader(stream.parts);
  const lastId = groups.get(name)?.lastId ?? LAST_ID;
  const [unread] = lastId === LAST_ID ? [] : stream.range({ start: lastId + 1n, limit: 1 });
  return unread !== undefined || (groups.consumer(name, NO_OWNER)?.pending ?? 0) > 0;
}

/** The arguments of the edit `xreadgroup` with the id `>`, then the minimum idle time in milliseconds. */
const claimAndRead: Edit = (space, args) => {
  const { stream, groups, group } = openForConsumer(space, args[0], args[1], IN_XREADGROUP);
  const [consumer, count] = [checkedName(args[2]), Number(String(args[4]))];
  const max = count || Number.POSITIVE_INFINITY;
  const { reader } = stream;
  const idle = longestIdle(reader, group.name, space.timeMs - Number(String(args[6])), max);
  const replies = idle.map(({ id, deliveredAt, deliveries }): Reply => {
    return [textOfId(id), reader.get(id)?.fields ?? [], space.timeMs - deliveredAt, deliveriesReply(deliveries)];
  });
  if (idle.length > 0) {
    touchConsumer(space, groups, group.name, consumer, true);
    const claimed = idle.map(({ id, deliveries }) => ({ id, deliveredAt: space.timeMs, deliveries: deliveries + 1 }));
    groups.deliverAll(group.name, consumer, claimed);
    stream.save();
    reportAs(space, "");
  }
  if (idle.length < max && group.lastId !== LAST_ID) {
    const left = fromLatin1(String(count && count - idle.length));
    const unread = GROUP_EDITS.xreadgroup(space, [...args.slice(0, 4), left, at(args, 5)]);
    if (Array.isArray(unread)) for (const entry of unread) replies.push([...entry, 0, 0]);
  }
  return replies.length > 0 ? replies : NULL_ARRAY;
};

export const REDELIVERY_EDITS = { xnack: release, "xreadgroup-claim": claimAndRead } as const satisfies Record<
  string,
  Edit
>;
