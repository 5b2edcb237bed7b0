/** XPENDING and XINFO: information about streams and their groups. */
import { NULL_ARRAY, type Reply, ReplyError, ReplyMap } from "../../reply.ts";
import { type Args, integer, keyword, refusal } from "../../store/collections/arguments.ts";
import { upTo } from "../../store/collections/bounds.ts";
import {
  deliveriesReply,
  type Group,
  GroupsReader,
  isRealConsumer,
  isReleased,
} from "../../store/collections/streams/groups.ts";
import { type Id, textOfId } from "../../store/collections/streams/ids.ts";
import { boundIn, noGroup, noGroupOf, wrongSubcommand } from "../../store/collections/streams/options.ts";
import { lagOf } from "../../store/collections/streams/progress.ts";
import { entryReply } from "../../store/collections/streams/replies.ts";
import { BLOCK, readStream, type StreamReader } from "../../store/collections/streams/stream.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import { chargeMemory, chargeSteps, OBJECT_BYTES } from "../../store/meter.ts";
import type { ReadCommand } from "../command.ts";
import { readCommand } from "../command.ts";
import { container, type Subcommands } from "./container.ts";

function groupOf(space: ReadableKeyspace, key: Buffer | undefined, name: Buffer | undefined) {
  const stream = readStream(space, key as Buffer);
  const groups = stream && new GroupsReader(stream.parts);
  const group = groups?.get(name as Buffer);
  if (!groups || !group) throw noGroup(key, name);
  return { stream, groups, group };
}

interface PendingSpan {
  readonly minIdle: number;
  readonly start: Id;
  readonly end: Id;
  readonly maxCount: number;
  readonly consumer: Buffer | undefined;
}

/** [IDLE ms] start end count [consumer] */
function pendingSpan(words: Args): PendingSpan | undefined {
  if (words.length === 0) return undefined;
  if (words.length < 3 || words.length > 6) throw refusal("syntax error");
  const hasIdle = keyword(words[0]) === "IDLE";
  const minIdle = hasIdle ? integer(words[1]) : 0;
  if (hasIdle && words.length < 5) throw refusal("syntax error");
  const [first, last, limit, consumer] = hasIdle ? words.slice(2) : words;
  const maxCount = Math.max(0, integer(limit));
  return { minIdle, start: boundIn(first, false), end: boundIn(last, true), maxCount, consumer };
}

/** XPENDING key group [[IDLE ms] start end count [consumer]] */
const pending: ReadCommand["run"] = (space, [key, name, ...words]) => {
  const span = pendingSpan(words);
  const { groups, group } = groupOf(space, key, name);
  if (!span) return summary(groups, group);
  const replies: Reply[] = [];
  const { consumer, start } = span;
  for (const entry of consumer ? groups.pendingFor(group.name, consumer, start) : groups.pending(group.name, start)) {
    if (entry.id > span.end || replies.length >= span.maxCount) break;
    // The store's time may have been set back since.
    const age = Math.max(0, space.timeMs - entry.deliveredAt);
    if (age < span.minIdle) continue;
    replies.push([textOfId(entry.id), entry.consumer, isReleased(entry) ? -1 : age, deliveriesReply(entry.deliveries)]);
  }
  return replies;
};

function summary(groups: GroupsReader, { name }: Group): Reply {
  const [first] = groups.pending(name);
  if (!first) return [0, null, null, NULL_ARRAY];
  const consumers = groups.consumers(name).filter((consumer) => consumer.pending > 0);
  return [
    consumers.reduce((sum, consumer) => sum + consumer.pending, 0),
    textOfId(first.id),
    textOfId(groups.lastPendingId(name) ?? first.id),
    consumers.filter(isRealConsumer).map((consumer) => [consumer.name, String(consumer.pending)]),
  ];
}

type InfoHandler = (space: ReadableKeyspace, args: Args) => Reply;

/** [FULL [COUNT n]]: how many entries to show of each list. Undefined without FULL. */
function fullLimit(word: Buffer | undefined, [full, option, value, ...more]: Args): number | undefined {
  if (!full) return undefined;
  const isCounted = option !== undefined;
  if (keyword(full) !== "FULL" || more.length > 0 || (isCounted && (keyword(option) !== "COUNT" || !value)))
    throw wrongSubcommand(word, "XINFO");
  const count = isCounted ? integer(value) : DEFAULT_SHOWN;
  return count === 0 ? Number.POSITIVE_INFINITY : count < 0 ? DEFAULT_SHOWN : count;
}

const DEFAULT_SHOWN = 10;

const infoStream: InfoHandler = (space, [word, key, ...words]) => {
  const stream = readStream(space, key as Buffer);
  if (!stream) return new ReplyError("ERR no such key");
  const limit = fullLimit(word, words);
  const { meta, size } = stream;
  const groups = new GroupsReader(stream.parts);
  const common: [Reply, Reply][] = [
    ["length", size],
    // Derived from the size, as if entries were stored in nodes of this many, like in Redis. Here each entry is a row.
    ["radix-tree-keys", Math.ceil(size / BLOCK)],
    ["radix-tree-nodes", Math.ceil(size / BLOCK) + 1],
    ["last-generated-id", textOfId(meta.lastId)],
    ["max-deleted-entry-id", textOfId(meta.maxDeletedId)],
    ["entries-added", meta.added],
    ["recorded-first-entry-id", textOfId(stream.oldest)],
  ];
  if (limit === undefined) {
    const [oldest, newest] = [firstEntry(stream, false), firstEntry(stream, true)];
    return new ReplyMap([
      ...common,
      ["groups", groups.all().length],
      ["first-entry", oldest ? entryReply(oldest) : null],
      ["last-entry", newest ? entryReply(newest) : null],
    ]);
  }
  return new ReplyMap([
    ...common,
    ["entries", Array.from(stream.range({ limit }), fullEntry)],
    ["groups", groups.all().map((group) => fullGroup(stream, groups, group, limit))],
  ]);
};

const firstEntry = (stream: StreamReader, isReverse: boolean) => [...stream.range({ limit: 1, isReverse })][0];

function firstOf<T>(items: Iterable<T>, count: number): readonly T[] {
  if (count > 0) chargeSteps(SEEK_STEPS);
  return [...upTo(count, items)];
}

/** Charges the work meter for the reply map of a group or consumer, which costs much more than reading its row. */
function chargeMap(): void {
  chargeSteps(MAP_STEPS);
  chargeMemory(MAP_BYTES);
}

/** Costs in steps of the work meter (store/meter.ts). A range scan costs this much however few rows it reads. */
const SEEK_STEPS = 60;
const MAP_STEPS = 45;
const ENTRY_STEPS = 4;
const MAP_BYTES = 3 * OBJECT_BYTES;

const fullEntry: typeof entryReply = (entry) => {
  chargeSteps(ENTRY_STEPS);
  return entryReply(entry);
};

/** Reads only the pending entries that it shows. */
function fullGroup(stream: StreamReader, groups: GroupsReader, group: Group, limit: number): Reply {
  const owners = groups.consumers(group.name);
  const total = owners.reduce((sum, owner) => sum + owner.pending, 0);
  const consumers = owners.filter(isRealConsumer).map(({ name, seenAt, activeAt, pending: owned }): Reply => {
    chargeMap();
    const ids = firstOf(groups.owned(group.name, name), Math.min(limit, owned));
    const entries = ids.flatMap((id) => groups.pendingAt(group.name, id) ?? []);
    return new ReplyMap([
      ["name", name],
      ["seen-time", seenAt],
      ["active-time", activeAt || -1],
      ["pel-count", owned],
      [
        "pending",
        entries.map(({ id, deliveredAt, deliveries }) => [textOfId(id), deliveredAt, deliveriesReply(deliveries)]),
      ],
    ]);
  });
  const pendingEntries = firstOf(groups.pending(group.name), Math.min(limit, total));
  chargeMap();
  return new ReplyMap([
    ["name", group.name],
    ["last-delivered-id", textOfId(group.lastId)],
    ["entries-read", group.read ?? null],
    ["lag", lagOf(stream, group) ?? null],
    ["pel-count", total],
    [
      "pending",
      pendingEntries.map(({ id, consumer, deliveredAt, deliveries }) => [
        textOfId(id),
        consumer,
        deliveredAt,
        deliveriesReply(deliveries),
      ]),
    ],
    ["consumers", consumers],
  ]);
}

const infoGroups: InfoHandler = (space, [, key]) => {
  const stream = readStream(space, key as Buffer);
  if (!stream) return new ReplyError("ERR no such key");
  const groups = new GroupsReader(stream.parts);
  return groups.all().map((group): Reply => {
    chargeMap();
    const consumers = groups.consumers(group.name);
    return new ReplyMap([
      ["name", group.name],
      ["consumers", consumers.filter(isRealConsumer).length],
      ["pending", consumers.reduce((sum, consumer) => sum + consumer.pending, 0)],
      ["last-delivered-id", textOfId(group.lastId)],
      ["entries-read", group.read ?? null],
      ["lag", lagOf(stream, group) ?? null],
    ]);
  });
};

const infoConsumers: InfoHandler = (space, [, key, name]) => {
  const stream = readStream(space, key as Buffer);
  if (!stream) return new ReplyError("ERR no such key");
  const groups = new GroupsReader(stream.parts);
  if (!groups.get(name as Buffer)) throw noGroupOf(key, name);
  const consumers = groups.consumers(name as Buffer).filter(isRealConsumer);
  return consumers.map(({ name: consumerName, pending: owned, seenAt, activeAt }): Reply => {
    chargeMap();
    return new ReplyMap([
      ["name", consumerName],
      ["pending", owned],
      ["idle", Math.max(0, space.timeMs - seenAt)],
      ["inactive", activeAt ? Math.max(0, space.timeMs - activeAt) : -1],
    ]);
  });
};

const INFO: Subcommands<InfoHandler> = {
  STREAM: { arity: -3, run: infoStream },
  GROUPS: { arity: 3, run: infoGroups },
  CONSUMERS: { arity: 4, run: infoConsumers },
};

export const STREAM_INFO_COMMANDS: readonly ReadCommand[] = [
  readCommand({ name: "xpending", arity: -3, summary: "Tells which entries are not acknowledged.", run: pending }),
  {
    kind: "read",
    name: "xinfo",
    arity: -2,
    keys: [2, 2, 1],
    summary: "Tells about a stream, its groups and consumers.",
    ...container("xinfo", INFO),
  },
];
