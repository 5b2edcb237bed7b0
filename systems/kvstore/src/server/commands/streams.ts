/** Redis' stream commands, such as XADD and XRANGE. Most of this file is XREAD and XREADGROUP, which can block. */

import { MAX_TIMER_MS } from "@coracle/base/async";
import { fromLatin1 } from "../../buffers.ts";
import { NULL_ARRAY, type Reply, ReplyByKey, ReplyError } from "../../reply.ts";
import { orReplyError } from "../../store/apply/operations.ts";
import { type Args, integer, keyword, readOptions, refusal } from "../../store/collections/arguments.ts";
import { GroupsReader } from "../../store/collections/streams/groups.ts";
import { type Id, LAST_ID, textOfId } from "../../store/collections/streams/ids.ts";
import { boundIn, hasV2Option, IN_XREADGROUP, idIn, noGroup } from "../../store/collections/streams/options.ts";
import { entryReply } from "../../store/collections/streams/replies.ts";
import { readStream, type StreamReader } from "../../store/collections/streams/stream.ts";
import type { Operation } from "../../store/encoding/entry.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import { REDIS_8_VERSION } from "../../store/versions.ts";
import { andThen, type MaybePromise, mapInTurns } from "../../turns.ts";
import { abortError } from "../cluster/wrong-slot.ts";
import { asCommandResult, type CommandResult, type ReadCommand, readCommand, type WriteCommand } from "../command.ts";
import type { Command } from "../session/command.ts";
import { readOrOffload, writeNow, writeOrOffload } from "../session/planned.ts";
import { type BlockingRequest, blocking, isOfKind } from "./blocking.ts";
import { ClaimSchedule } from "./claim-schedule.ts";
import { container, type Subcommands } from "./container.ts";
import { edit } from "./edits.ts";
import { STREAM_INFO_COMMANDS } from "./stream-info.ts";
import { ReplyBudget } from "./transaction-replies.ts";

/** XRANGE key start end [COUNT n], and XREVRANGE with `isReverse`. */
const range =
  (isReverse: boolean): ReadCommand["run"] =>
  (space, [key, first, second, ...words]) => {
    const [start, end] = isReverse
      ? [boundIn(second, false), boundIn(first, true)]
      : [boundIn(first, false), boundIn(second, true)];
    let limit = Number.POSITIVE_INFINITY;
    readOptions(words, { COUNT: [1, (word) => (limit = Math.max(0, integer(word)))] });
    const stream = readStream(space, key as Buffer);
    if (!stream) return [];
    return limit === 0 ? NULL_ARRAY : [...stream.range({ start, end, limit, isReverse })].map(entryReply);
  };

interface ReadOptions {
  readonly count: number | undefined;
  /** Undefined: do not wait. */
  readonly blockMs: number | undefined;
  readonly group: readonly [name: Buffer, consumer: Buffer] | undefined;
  readonly noAck: boolean;
  /** Pending entries that are idle for this long are delivered too. */
  readonly claimMs: number | undefined;
  readonly keys: Args;
  readonly ids: Args;
}

const onlyGroups = (option: string): string =>
  `The ${option} option is only supported by XREADGROUP. You called XREAD instead.`;

/** [GROUP name consumer] [COUNT n] [BLOCK ms] [CLAIM ms] [NOACK] STREAMS key ... id ... */
function parseReadOptions(isGroup: boolean, words: Args): ReadOptions {
  let [limit, blockMs, noAck]: [number, number | undefined, boolean] = [0, undefined, false];
  let claimMs: number | undefined;
  let group: ReadOptions["group"];
  for (let i = 0; i < words.length; i++) {
    const [option, wordsLeft] = [keyword(words[i]), words.length - i - 1];
    if (option === "BLOCK" && wordsLeft > 0) {
      blockMs = integer(words[++i], "timeout is not an integer or out of range");
      if (blockMs < 0) throw refusal("timeout is negative");
      if (blockMs + Date.now() >= 2 ** 63) throw refusal("timeout is out of range");
    } else if (option === "COUNT" && wordsLeft > 0) limit = Math.max(0, integer(words[++i]));
    else if (option === "STREAMS" && wordsLeft > 0) {
      if (wordsLeft % 2 !== 0) throw refusal(isGroup ? unbalanced("xreadgroup", ">") : unbalanced("xread", "$"));
      if (isGroup && !group) throw refusal("Missing GROUP option for XREADGROUP");
      const [keys, ids] = [words.slice(i + 1, i + 1 + wordsLeft / 2), words.slice(i + 1 + wordsLeft / 2)];
      return { count: limit || undefined, blockMs, group, noAck, claimMs, keys, ids };
    } else if (option === "GROUP" && wordsLeft > 1) {
      if (!isGroup) throw refusal(onlyGroups("GROUP"));
      group = [words[++i] as Buffer, words[++i] as Buffer];
    } else if (option === "CLAIM" && wordsLeft > 0) {
      if (!isGroup) throw refusal(onlyGroups("CLAIM"));
      claimMs = integer(words[++i], "min-idle-time is not an integer or out of range");
      if (claimMs < 0) throw refusal("min-idle-time must be a positive integer");
    } else if (option === "NOACK") {
      if (!isGroup) throw refusal(onlyGroups("NOACK"));
      noAck = true;
    } else break;
  }
  throw refusal("syntax error");
}

const unbalanced = (name: string, symbol: string): string =>
  `Unbalanced '${name}' list of streams: for each stream key an ID or '${symbol}' must be specified.`;

/** BLOCK takes milliseconds, where 0 means for ever. Without BLOCK the result is -1: do not wait. */
const timeoutOf = ({ blockMs }: ReadOptions): number => (blockMs === undefined ? -1 : Math.min(blockMs, MAX_TIMER_MS));

/** How many arguments the options before STREAMS have. */
const OPTION_WORDS: Readonly<Record<string, number>> = { BLOCK: 1, CLAIM: 1, COUNT: 1, GROUP: 2 };

/** The first half of the arguments after STREAMS. Options are skipped, since a group may be named STREAMS. */
function streamKeys(args: Args): Args {
  let at = 0;
  while (at < args.length && keyword(args[at]) !== "STREAMS") at += 1 + (OPTION_WORDS[keyword(args[at])] ?? 0);
  const keysAndIds = args.slice(at + 1);
  return keysAndIds.slice(0, Math.ceil(keysAndIds.length / 2));
}

const ONLY_WITH_GROUP =
  "The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.";

/** The id after which XREAD begins. `$` means the last id, and `+` the id before the newest entry that exists. */
function startIn(word: Buffer | undefined, stream: StreamReader | undefined): Id {
  if (String(word) === ">") throw refusal(ONLY_WITH_GROUP);
  const lastId = stream?.meta.lastId ?? 0n;
  if (String(word) !== "+") return String(word) === "$" ? lastId : idIn(word);
  const [newest] = stream?.range({ isReverse: true, limit: 1 }) ?? [];
  return newest ? newest.id - 1n : 0n;
}

const xread = blocking({
  name: "xread",
  keysIn: streamKeys,
  arity: -4,
  flags: ["readonly", "touch"],
  summary: "Reads entries of streams after given ids, or waits for some.",
  parse: (args) =>
    orReplyError(() => {
      const parsed = parseReadOptions(false, args);
      const limit = parsed.count ?? Number.POSITIVE_INFINITY;
      /** Where to start reading, decided at the first attempt. */
      let starts: readonly Id[] | undefined;
      const streamsIn = (space: ReadableKeyspace, isWaiting: boolean) => {
        const streams = parsed.keys.map((key, i) => {
          const isSkipped = isWaiting && !isOfKind(space, key, "stream");
          const stream = isSkipped ? undefined : readStream(space, key);
          return { key, stream, start: starts?.[i] ?? startIn(parsed.ids[i], stream) };
        });
        starts ??= streams.map(({ start }) => start);
        return streams;
      };
      return {
        keys: parsed.keys,
        timeoutMs: timeoutOf(parsed),
        timeoutReply: NULL_ARRAY,
        takeLong: async (session, context, encoding) => {
          const streams = orReplyError(() => streamsIn(context.space, false));
          if (streams instanceof ReplyError) return asCommandResult(streams);
          const xrange = session.server.findCommand("xrange") as ReadCommand;
          const count =
            parsed.count === undefined ? [] : ["COUNT", `${Math.min(parsed.count, Number.MAX_SAFE_INTEGER)}`];
          const budget = new ReplyBudget(session, []);
          const outcomes = await mapInTurns(streams, ({ key, start }) => {
            if (start === LAST_ID) return NO_ENTRIES;
            const words = [key, ...[textOfId(start + 1n), "+", ...count].map(fromLatin1)];
            return andThen(
              budget.read(() => readOrOffload(session, xrange, words, context, encoding)),
              (reply) => (Array.isArray(reply) && reply.length === 0 ? NO_ENTRIES : asCommandResult(reply)),
            );
          });
          return joinOutcomes(parsed.keys, outcomes);
        },
        take: (_, { space }, isWaiting) => {
          const found = streamsIn(space, isWaiting).flatMap(({ key, stream, start }): [Reply, Reply][] => {
            const entries = start === LAST_ID ? [] : [...(stream?.range({ start: start + 1n, limit }) ?? [])];
            return entries.length > 0 ? [[key, entries.map(entryReply)]] : [];
          });
          return found.length > 0 ? { reply: new ReplyByKey(found), operations: [] } : undefined;
        },
      };
    }),
});

const meaninglessId = (id: string): string =>
  `The ${id} ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The ${id} ID would just return an empty result set.`;

/** Throws if the consumer cannot read the stream, before anything has changed. */
function checkGroup(space: ReadableKeyspace, key: Buffer, group: Buffer | undefined, id: Buffer | undefined): void {
  const stream = readStream(space, key);
  if (!stream || !new GroupsReader(stream.parts).get(group as Buffer)) throw noGroup(key, group, IN_XREADGROUP);
  if (String(id) === "$" || String(id) === "+") throw refusal(meaninglessId(String(id)));
  if (String(id) !== ">") idIn(id);
}

/** The internal write that XREADGROUP logs for each of its streams, since reading moves the group's position. */
const groupCommand = edit({ name: "xreadgroup", arity: -4, summary: "" });
const claimCommand = edit({ name: "xreadgroup-claim", arity: 8, minVersion: REDIS_8_VERSION, summary: "" });

/** An empty read logs the consumer's seen-time only this often, or polling consumers would keep the disks busy. */
const SEEN_EVERY_MS = 1000;
/** Reading a consumer's history after this id returns nothing, but records that the consumer was seen. */
const MAX_ID = Buffer.from(textOfId(LAST_ID));
const NO_ENTRIES: CommandResult = { reply: NULL_ARRAY, operations: [] };

function wasSeenLately(space: ReadableKeyspace, key: Buffer, group: Buffer, consumer: Buffer): boolean {
  const known = new GroupsReader((readStream(space, key) as StreamReader).parts).consumer(group, consumer);
  return known !== undefined && Math.abs(space.timeMs - known.seenAt) < SEEN_EVERY_MS;
}

/** A logged read would wrap around after the highest id. All versions must apply it alike, so check before logging. */
const isAtHighestId = (space: ReadableKeyspace, key: Buffer, group: Buffer): boolean =>
  new GroupsReader((readStream(space, key) as StreamReader).parts).get(group)?.lastId === LAST_ID;

function checkGroups({ keys, ids, group }: ReadOptions, space: ReadableKeyspace): void {
  for (const [i, key] of keys.entries()) checkGroup(space, key, group?.[0], ids[i]);
}

/** XREADGROUP for the stream at index `i`. Returns a promise only if `write` does. */
function readForGroup(
  parsed: ReadOptions,
  i: number,
  space: ReadableKeyspace,
  isWaiting: boolean,
  write: (command: WriteCommand, args: Args) => MaybePromise<CommandResult>,
): MaybePromise<CommandResult> {
  const key = parsed.keys[i] as Buffer;
  const [group, consumer] = parsed.group as NonNullable<ReadOptions["group"]>;
  const options = [Buffer.from(String(parsed.count ?? 0)), Buffer.from(parsed.noAck ? "NOACK" : "")];
  const read = (id: Buffer) => write(groupCommand, [key, group, consumer, id, ...options]);
  const from = parsed.ids[i] as Buffer;
  const readNew = () => {
    if (parsed.claimMs === undefined) return isAtHighestId(space, key, group) ? NO_ENTRIES : read(from);
    return write(claimCommand, [key, group, consumer, from, ...options, Buffer.from(String(parsed.claimMs))]);
  };
  return andThen(String(from) === ">" ? readNew() : read(from), (outcome) => {
    if (outcome.reply !== NULL_ARRAY) return outcome;
    if (isWaiting || wasSeenLately(space, key, group, consumer)) return NO_ENTRIES;
    return andThen(read(MAX_ID), ({ operations }): CommandResult => ({ reply: NULL_ARRAY, operations }));
  }) as MaybePromise<CommandResult>;
}

/** Merges the streams' results. An error refuses the command for all streams. */
function joinOutcomes(keys: Args, outcomes: readonly CommandResult[]): CommandResult {
  const found: [Reply, Reply][] = [];
  const operations: Operation[] = [];
  for (const [i, { reply, operations: logged }] of outcomes.entries()) {
    if (reply instanceof ReplyError) {
      // If other streams have changed the overlay, throw to have it discarded.
      if (outcomes.some((other) => other.operations.length > 0)) throw abortError(reply);
      return { reply, operations: [] };
    }
    if (reply !== NULL_ARRAY) found.push([keys[i] as Buffer, reply]);
    operations.push(...logged);
  }
  return { reply: found.length > 0 ? new ReplyByKey(found) : NULL_ARRAY, operations };
}

const xreadgroup = blocking({
  name: "xreadgroup",
  keysIn: streamKeys,
  arity: -7,
  flags: ["write", "touch"],
  summary: "Reads entries for a consumer of a group, or waits for some.",
  parse: (args) =>
    orReplyError(() => {
      const parsed = parseReadOptions(true, args);
      const { keys, group, claimMs } = parsed;
      const schedule = group && claimMs !== undefined ? new ClaimSchedule(keys, group[0], claimMs) : undefined;
      const take: BlockingRequest["take"] = (session, context, isWaiting) => {
        checkGroups(parsed, context.space);
        if (isWaiting && schedule && !schedule.isDue(context.space)) return undefined;
        const write = (command: WriteCommand, words: Args) => writeNow(session, command, words, context);
        const outcomes = parsed.keys.map((_, i) => readForGroup(parsed, i, context.space, isWaiting, write));
        return joinOutcomes(parsed.keys, outcomes as CommandResult[]);
      };
      const takeLong: BlockingRequest["takeLong"] = async (session, context, encoding) => {
        const { space } = context;
        // Check the groups again: writes that the first attempt saw in its batch may have failed since.
        const indexes = [...parsed.keys.keys()];
        const { longScript } = session.server;
        const refusals = await mapInTurns(indexes, (i) => {
          longScript.throwIfKilled();
          return orReplyError(() => checkGroup(space, parsed.keys[i] as Buffer, parsed.group?.[0], parsed.ids[i]));
        });
        const refused = refusals.find((refusal) => refusal instanceof ReplyError);
        if (refused) return { reply: refused, operations: [] };
        const write = (command: WriteCommand, words: Args) =>
          writeOrOffload(session, command, words, context, encoding);
        const outcomes = await mapInTurns(indexes, (i) => {
          longScript.throwIfKilled();
          return readForGroup(parsed, i, space, false, write);
        });
        return joinOutcomes(parsed.keys, outcomes);
      };
      const readsOnlyNewEntries = parsed.ids.every((id) => String(id) === ">");
      const timeoutMs = readsOnlyNewEntries ? timeoutOf(parsed) : -1;
      return { keys, timeoutMs, timeoutReply: NULL_ARRAY, wakesOnDelete: true, schedule, take, takeLong };
    }),
});

/** Only for arity, flags and HELP. `run` is never called: the store executes XGROUP as a write. */
const GROUP_SUBCOMMANDS: Subcommands<() => Reply> = {
  CREATE: { arity: -5, run: () => null },
  SETID: { arity: -5, flags: ["allow-oom"], run: () => null },
  DESTROY: { arity: 4, flags: ["allow-oom"], run: () => null },
  CREATECONSUMER: { arity: 5, run: () => null },
  DELCONSUMER: { arity: 5, flags: ["allow-oom"], run: () => null },
};

const GROUP_CONTAINER = container("xgroup", GROUP_SUBCOMMANDS);

const GROUP_HELP = readCommand({
  name: "xgroup",
  arity: 2,
  summary: "",
  run: (space, args) => GROUP_CONTAINER.run(space, args),
});

const xgroup: WriteCommand = {
  ...edit({ name: "xgroup", arity: -2, keys: [2, 2, 1], summary: "Manages the consumer groups of a stream." }),
  subcommands: GROUP_CONTAINER.subcommands,
  asRead: ([word]) => (keyword(word) === "HELP" ? GROUP_HELP : undefined),
};

const pendingCommand = (name: string, arity: number, summary: string): WriteCommand =>
  edit({ name, arity, flags: ["fast", "allow-oom"], summary });

const removalCommand = (name: string, arity: number, summary: string): WriteCommand =>
  edit({ name, arity, flags: ["fast"], minVersion: REDIS_8_VERSION, freesSpace: "now", summary });

export const STREAM_COMMANDS: readonly Command[] = [
  edit({
    name: "xadd",
    arity: -5,
    flags: ["fast"],
    summary: "Adds an entry to a stream.",
    needsV2: hasV2Option,
  }),
  edit({
    name: "xdel",
    arity: -3,
    flags: ["fast"],
    freesSpace: "now",
    summary: "Removes entries of a stream.",
  }),
  edit({
    name: "xtrim",
    arity: -4,
    freesSpace: "now",
    summary: "Removes the oldest entries of a stream.",
    needsV2: hasV2Option,
  }),
  edit({ name: "xsetid", arity: -3, flags: ["fast"], summary: "Sets the last id of a stream." }),
  pendingCommand("xack", -4, "Acknowledges entries that a consumer got."),
  pendingCommand("xclaim", -6, "Gives pending entries to another consumer."),
  pendingCommand("xautoclaim", -6, "Gives entries that were pending for long to another consumer."),
  { ...pendingCommand("xnack", -7, "Gives pending entries back to their group."), minVersion: REDIS_8_VERSION },
  removalCommand("xdelex", -5, "Removes entries of a stream, with regard to its groups."),
  removalCommand("xackdel", -6, "Acknowledges entries and removes them."),
  xgroup,
  xread,
  xreadgroup,
  readCommand({
    name: "xlen",
    arity: 2,
    flags: ["fast"],
    summary: "Counts the entries of a stream.",
    run: (space, [key]) => readStream(space, key as Buffer)?.size ?? 0,
  }),
  readCommand({
    name: "xrange",
    arity: -4,
    summary: "Returns entries of a stream between two ids.",
    run: range(false),
  }),
  readCommand({
    name: "xrevrange",
    arity: -4,
    summary: "Returns entries of a stream, the newest first.",
    run: range(true),
  }),
  ...STREAM_INFO_COMMANDS,
];
