/** DUMP and RESTORE: a single value in Redis' serialization format, for moving it between servers. */
import { KvStoreError } from "../../errors.ts";
import { commandsFor } from "../../rdb/commands.ts";
import { valueFor } from "../../rdb/content.ts";
import { payloadOf, valueInPayload } from "../../rdb/payload.ts";
import type { RdbKey } from "../../rdb/types.ts";
import { OK, ReplyError } from "../../reply.ts";
import { count, readOptions } from "../../store/collections/arguments.ts";
import type { Operation } from "../../store/entry.ts";
import { Meter, metered } from "../../store/meter.ts";
import { refusalOf } from "../../store/operations.ts";
import type { Args, Command, Moment, Outcome, PlanCommand, ReadCommand } from "../command.ts";
import { runPlanned, writeNow } from "../planned.ts";

const BUSY = new ReplyError("BUSYKEY Target key name already exists.");
const BAD = new ReplyError("ERR Bad data format");
const WRONG = new ReplyError("ERR DUMP payload version or checksum are wrong");

const dump: ReadCommand = {
  kind: "read",
  name: "dump",
  arity: 2,
  keys: [1, 1, 1],
  summary: "Returns a value in Redis' own form.",
  run: (space, [key]) => {
    const stored = space.get(key as Buffer);
    return stored ? payloadOf(valueFor(space, key as Buffer, stored)) : null;
  },
};

interface Options {
  replaces: boolean;
  isAbsolute: boolean;
}

/** [REPLACE] [ABSTTL] [IDLETIME s] [FREQ f] */
function optionsIn(words: Args): Options {
  const options = { replaces: false, isAbsolute: false };
  const ignored = [1, (word: Buffer) => void count(word)] as const;
  const set = (name: keyof Options) =>
    [
      0,
      () => {
        options[name] = true;
      },
    ] as const;
  readOptions(words, { REPLACE: set("replaces"), ABSTTL: set("isAbsolute"), IDLETIME: ignored, FREQ: ignored });
  return options;
}

/** RESTORE key ttl payload [options]. The arguments are checked in the same order as in Redis. */
function read([key, ttl, payload, ...words]: Args, { space, now }: Moment): RdbKey | ReplyError {
  const { replaces, isAbsolute } = optionsIn(words);
  if (space.get(key as Buffer) && !replaces) return BUSY;
  const time = count(ttl);
  const value = valueInPayload(payload as Buffer);
  if (!value) return WRONG;
  const expiresAt = time === 0 ? undefined : isAbsolute ? time : now + time;
  return { database: 0, key: key as Buffer, expiresAt, value };
}

/** Returns the error if an argument is invalid. */
function readOrRefuse(args: Args, moment: Moment): RdbKey | ReplyError {
  try {
    return read(args, moment);
  } catch (error) {
    if (error instanceof KvStoreError && error.code === "bad-snapshot") return BAD;
    const refusal = refusalOf(error);
    if (refusal) return refusal;
    throw error;
  }
}

export function dumpCommands(find: (name: string) => Command | undefined): readonly Command[] {
  const plan: PlanCommand = (session, args, moment): Outcome => {
    const wanted = metered(new Meter(session.server.workLimits), () => readOrRefuse(args, moment));
    if (wanted instanceof ReplyError) return { reply: wanted, operations: [] };
    const operations: Operation[] = [];
    for (const [name, ...rest] of [["DEL", wanted.key], ...commandsFor(wanted)]) {
      const command = find(String(name));
      if (command?.kind !== "write") return { reply: BAD, operations: [] };
      const words = rest.map((word) => Buffer.from(word as string));
      const outcome = writeNow(session, command, words, moment);
      if (outcome.reply instanceof ReplyError) return { reply: outcome.reply, operations: [] };
      operations.push(...outcome.operations);
    }
    return { reply: OK, operations };
  };
  const restore: Command = {
    kind: "session",
    name: "restore",
    arity: -4,
    keys: [1, 1, 1],
    summary: "Makes a key from what DUMP has returned.",
    plan,
    run: (session, args) => runPlanned(plan, session, args),
  };
  return [dump, restore];
}
