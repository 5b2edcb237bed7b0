/** Implements XGROUP, XREADGROUP, XACK, XCLAIM and XAUTOCLAIM on the consumer groups that groups.ts stores. */
import { lookup } from "@coracle/base";
import { NULL_ARRAY, OK, type Reply, ReplyError } from "../../../reply.ts";
import type { Edit } from "../../edit.ts";
import type { Keyspace } from "../../keyspace.ts";
import { type Args, integer, integerFrom, keyword, quoted, readOptions, refusal } from "../arguments.ts";
import { upTo } from "../bounds.ts";
import { type Group, Groups, MAX_NAME_BYTES, type PendingEntry } from "./groups.ts";
import { type Id, LAST_ID, parseId, textOfId } from "./ids.ts";
import { boundIn, IN_XREADGROUP, idIn, noGroup, noGroupOf, wrongSubcommand } from "./options.ts";
import { readAfter } from "./progress.ts";
import { entryReply } from "./replies.ts";
import { Stream } from "./stream.ts";

interface OpenGroup {
  readonly stream: Stream;
  readonly groups: Groups;
  readonly group: Group;
}

const groupsOf = (stream: Stream): Groups => new Groups(stream.parts);

export function checkedName(word: Buffer | undefined): Buffer {
  const name = word ?? Buffer.alloc(0);
  if (name.length > MAX_NAME_BYTES) throw refusal(`names of groups and consumers have at most ${MAX_NAME_BYTES} bytes`);
  return name;
}

const KEY_NEEDED =
  "The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.";

function streamOrThrow(space: Keyspace, key: Buffer | undefined): Stream {
  const stream = Stream.at(space, key ?? Buffer.alloc(0));
  if (!stream) throw refusal(KEY_NEEDED);
  return stream;
}

function openGroupOrThrow(space: Keyspace, key: Buffer | undefined, word: Buffer | undefined): OpenGroup {
  const stream = streamOrThrow(space, key);
  const groups = groupsOf(stream);
  const group = groups.get(checkedName(word));
  if (!group) throw noGroupOf(key, word);
  return { stream, groups, group };
}

/** Parses an id, or `$` for the stream's last id. */
const parseStartId = (word: Buffer | undefined, stream: Stream | undefined): Id =>
  String(word) === "$" ? (stream?.meta.lastId ?? 0n) : idIn(word);

/** Options of CREATE and SETID. Only CREATE may have MKSTREAM. */
function groupOptions(
  word: Buffer,
  words: Args,
): { readonly createsStream: boolean; readonly read: number | undefined } {
  let createsStream = false;
  let read = -1;
  for (let i = 0; i < words.length; i++) {
    const option = keyword(words[i]);
    if (option === "MKSTREAM" && keyword(word) === "CREATE") createsStream = true;
    else if (option === "ENTRIESREAD" && i + 1 < words.length) {
      read = integer(words[++i]);
      if (read < -1) throw refusal("value for ENTRIESREAD must be positive or -1");
    } else throw wrongSubcommand(word, "XGROUP");
  }
  return { createsStream, read: read < 0 ? undefined : read };
}

/** `word` is the subcommand as the client has written it. */
type SubcommandEdit = (space: Keyspace, key: Buffer | undefined, words: Args, word: Buffer) => Reply;

const GROUP_SUBCOMMANDS: Readonly<Record<string, SubcommandEdit>> = {
  CREATE: (space, key, [name, start, ...words], word) => {
    const { createsStream, read } = groupOptions(word, words);
    const known = Stream.at(space, key as Buffer);
    if (!known && !createsStream) throw refusal(KEY_NEEDED);
    if (words.length > 3) throw wrongSubcommand(word, "XGROUP");
    const lastId = parseStartId(start, known);
    const stream = known ?? Stream.make(space, key as Buffer);
    const groups = groupsOf(stream);
    if (groups.get(checkedName(name))) return new ReplyError("BUSYGROUP Consumer Group name already exists");
    groups.put({ name: name as Buffer, lastId, read });
    stream.save();
    return OK;
  },
  SETID: (space, key, [name, start, ...words], word) => {
    const { read } = groupOptions(word, words);
    const { stream, groups, group } = openGroupOrThrow(space, key, name);
    if (words.length > 2) throw wrongSubcommand(word, "XGROUP");
    const ends: Readonly<Record<string, Id>> = { "-": 0n, "+": LAST_ID };
    const lastId = lookup(ends, String(start)) ?? parseStartId(start, stream);
    groups.put({ ...group, lastId, read });
    stream.save();
    return OK;
  },
  DESTROY: (space, key, [name]) => {
    const stream = streamOrThrow(space, key);
    const groups = groupsOf(stream);
    if (!groups.get(checkedName(name))) return 0;
    groups.remove(name as Buffer);
    stream.save();
    return 1;
  },
  CREATECONSUMER: (space, key, [name, consumer]) => {
    const { stream, groups } = openGroupOrThrow(space, key, name);
    if (groups.consumer(name as Buffer, checkedName(consumer))) return 0;
    groups.putConsumer(name as Buffer, { name: consumer as Buffer, seenAt: space.timeMs, activeAt: 0, pending: 0 });
    stream.save();
    return 1;
  },
  DELCONSUMER: (space, key, [name, consumer]) => {
    const { stream, groups } = openGroupOrThrow(space, key, name);
    if (!groups.consumer(name as Buffer, checkedName(consumer))) return 0;
    const pending = groups.removeConsumer(name as Buffer, consumer as Buffer);
    stream.save();
    return pending;
  },
};

/** Creates the consumer if needed, and records when it was last seen. */
export function touchConsumer(space: Keyspace, groups: Groups, group: Buffer, name: Buffer, isActive: boolean): void {
  const now = space.timeMs;
  const known = groups.consumer(group, name);
  if (!known && space.operation) space.operation = { ...space.operation, event: "xgroup-createconsumer" };
  const old = known ?? { name, seenAt: now, activeAt: 0, pending: 0 };
  groups.putConsumer(group, { ...old, seenAt: now, activeAt: isActive ? now : old.activeAt });
}

/** XREADGROUP for one stream. Arguments: key, group, consumer, id, count (0: all), `NOACK` or nothing. */
const readGroup: Edit = (space, [key, name, consumer, from, limit, noAck]) => {
  const { stream, groups, group } = openForConsumer(space, key, name, IN_XREADGROUP);
  const consumerName = checkedName(consumer);
  const max = Number(String(limit)) || Number.POSITIVE_INFINITY;
  if (String(from) !== ">") {
    touchConsumer(space, groups, group.name, consumerName, false);
    const start = idIn(from);
    const ids = start === LAST_ID ? [] : [...upTo(max, groups.owned(group.name, consumerName, start + 1n))];
    const replies = ids.map((id): Reply => {
      const entry = stream.reader.get(id);
      if (!entry) return [textOfId(id), NULL_ARRAY];
      const deliveries = (groups.pendingAt(group.name, id)?.deliveries ?? 0) + 1;
      groups.deliver(group.name, { id, consumer: consumerName, deliveredAt: space.timeMs, deliveries });
      return entryReply(entry);
    });
    stream.save();
    return replies;
  }
  const { reader } = stream;
  const entries = [...reader.range({ start: group.lastId + 1n, limit: max })];
  const last = entries.at(-1);
  if (!last) return NULL_ARRAY;
  touchConsumer(space, groups, group.name, consumerName, true);
  const ids = entries.map(({ id }) => id);
  groups.put({ ...group, lastId: last.id, read: readAfter(reader, group, ids) });
  if (String(noAck) !== "NOACK")
    for (const id of ids)
      groups.deliver(group.name, { id, consumer: consumerName, deliveredAt: space.timeMs, deliveries: 1 });
  stream.save();
  return entries.map(entryReply);
};

const acknowledge: Edit = (space, [key, name, ...words]) => {
  const stream = Stream.at(space, key as Buffer);
  const groups = stream && groupsOf(stream);
  if (!stream || !groups?.get(checkedName(name))) return 0;
  const ids = words.map((word) => idIn(word));
  const done = ids.filter((id) => groups.acknowledge(name as Buffer, id)).length;
  if (done > 0) stream.save();
  return done;
};

export const openForConsumer = (
  space: Keyspace,
  key: Buffer | undefined,
  name: Buffer | undefined,
  where?: string,
): OpenGroup => {
  const stream = Stream.at(space, key as Buffer);
  const groups = stream && groupsOf(stream);
  const group = groups?.get(checkedName(name));
  if (!stream || !groups || !group) throw noGroup(key, name, where);
  return { stream, groups, group };
};

interface ClaimOptions {
  readonly deliveredAt: number;
  readonly deliveries: number | undefined;
  readonly isForced: boolean;
  readonly justIds: boolean;
  readonly lastId: Id;
}

const CLAIM_NUMBERS: readonly string[] = ["IDLE", "TIME", "RETRYCOUNT"];

function claimOptions(words: Args, now: number): ClaimOptions {
  const flags = new Set<string>();
  let [deliveredAt, deliveries, lastId]: [number, number, Id] = [now, -1, 0n];
  for (let i = 0; i < words.length; i++) {
    const option = keyword(words[i]);
    const value = words[i + 1];
    if (option === "FORCE" || option === "JUSTID") {
      flags.add(option);
      continue;
    }
    if (!value || (option !== "LASTID" && !CLAIM_NUMBERS.includes(option)))
      throw refusal(`Unrecognized XCLAIM option '${quoted(words[i])}'`);
    i++;
    if (option === "LASTID") {
      lastId = idIn(value);
      continue;
    }
    const number = integer(value, `Invalid ${option} option argument for XCLAIM`);
    if (option === "RETRYCOUNT") deliveries = number;
    else deliveredAt = option === "IDLE" ? now - number : number;
  }
  return {
    // As in Redis, a time that is impossible counts as now.
    deliveredAt: deliveredAt < 0 || deliveredAt > now ? now : deliveredAt,
    deliveries: deliveries < 0 ? undefined : deliveries,
    isForced: flags.has("FORCE"),
    justIds: flags.has("JUSTID"),
    lastId,
  };
}

/** XCLAIM key group consumer min-idle id ... [options]. The options begin with the first word that is not an id. */
const claim: Edit = (space, [key, name, consumer, idle, ...words]) => {
  const { stream, groups, group } = openForConsumer(space, key, name);
  const minIdle = Math.max(0, integer(idle, "Invalid min-idle-time argument for XCLAIM"));
  const known = words.map((word) => parseId(String(word), 0n));
  const end = known.includes(undefined) ? known.indexOf(undefined) : known.length;
  const ids = known.slice(0, end) as readonly Id[];
  const options = claimOptions(words.slice(end), space.timeMs);
  if (options.lastId > group.lastId) groups.put({ ...group, lastId: options.lastId });
  const consumerName = checkedName(consumer);
  const claimed: Reply[] = [];
  for (const id of ids) {
    const entry = stream.reader.get(id);
    const old = groups.pendingAt(group.name, id);
    // A deleted entry cannot be claimed, so it is no longer pending either.
    if (!entry && old) groups.acknowledge(group.name, id);
    if (!entry || !(old || options.isForced) || (old && minIdle > 0 && space.timeMs - old.deliveredAt < minIdle))
      continue;
    if (claimed.length === 0) touchConsumer(space, groups, group.name, consumerName, true);
    groups.deliver(group.name, claimedEntry(id, consumerName, old, options));
    claimed.push(options.justIds ? textOfId(id) : entryReply(entry));
  }
  stream.save();
  return claimed;
};

const claimedEntry = (id: Id, consumer: Buffer, old: PendingEntry | undefined, claim: ClaimOptions): PendingEntry => ({
  id,
  consumer,
  deliveredAt: claim.deliveredAt,
  // As in Redis, an entry that FORCE makes pending begins with one delivery.
  deliveries: claim.deliveries ?? (old?.deliveries ?? 1) + (claim.justIds ? 0 : 1),
});

/** The highest COUNT of XAUTOCLAIM. Both the limit and its misleading error text are Redis'. */
const MAX_CLAIMED = 2 ** 59;
/** How many pending entries XAUTOCLAIM examines for each one that it may claim. */
const ATTEMPTS_FACTOR = 10;

/** XAUTOCLAIM key group consumer min-idle start [COUNT n] [JUSTID] */
const autoClaim: Edit = (space, [key, name, consumer, idle, from, ...words]) => {
  const minIdle = Math.max(0, integer(idle, "Invalid min-idle-time argument for XAUTOCLAIM"));
  const start = boundIn(from, false);
  let [max, justIds] = [100, false];
  readOptions(words, {
    COUNT: [
      1,
      (word) => {
        max = integerFrom(1, word, "COUNT must be > 0");
        if (max > MAX_CLAIMED) throw refusal("COUNT must be > 0");
      },
    ],
    JUSTID: [0, () => (justIds = true)],
  });
  const { stream, groups, group } = openForConsumer(space, key, name);
  const consumerName = checkedName(consumer);
  const candidates = [...upTo(max * ATTEMPTS_FACTOR + 1, groups.pending(group.name, start))];
  const [claimed, deleted]: [Reply[], Reply[]] = [[], []];
  let next: Id = 0n;
  for (const [i, old] of candidates.entries()) {
    if (i >= max * ATTEMPTS_FACTOR || claimed.length + deleted.length >= max) {
      next = old.id;
      break;
    }
    const entry = stream.reader.get(old.id);
    if (!entry) {
      groups.acknowledge(group.name, old.id);
      deleted.push(textOfId(old.id));
    } else if (space.timeMs - old.deliveredAt >= minIdle) {
      if (claimed.length === 0) touchConsumer(space, groups, group.name, consumerName, true);
      const deliveries = old.deliveries + (justIds ? 0 : 1);
      groups.deliver(group.name, { id: old.id, consumer: consumerName, deliveredAt: space.timeMs, deliveries });
      claimed.push(justIds ? textOfId(old.id) : entryReply(entry));
    }
  }
  stream.save();
  return [textOfId(next), claimed, deleted];
};

export const GROUP_EDITS = {
  xgroup: (space, [word, key, ...words]) =>
    GROUP_SUBCOMMANDS[keyword(word)]?.(space, key, words, word as Buffer) ?? null,
  xreadgroup: readGroup,
  xack: acknowledge,
  xclaim: claim,
  xautoclaim: autoClaim,
} as const satisfies Record<string, Edit>;
