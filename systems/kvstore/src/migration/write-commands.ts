/** Which of the source's commands write, and which keyspace notifications they send. */
import type { Client } from "../client/client.ts";
import { readWrites } from "../redis/queries.ts";
import { hasFlag } from "../server/command.ts";
import { findCommand } from "../server/commands/commands.ts";
import { unlessForbidden } from "./source-info.ts";

export interface UsedCommand {
  /** In lower case, such as `config|set`. */
  readonly name: string;
  /** Undefined if neither the source nor kvstore can tell. */
  readonly isWrite: boolean | undefined;
}

/** Used by replicas and operators, not by applications. */
export const OPERATIONAL =
  /^(p?sync|replconf|replicaof|slaveof|(bg)?save|bgrewriteaof|shutdown|debug|migrate|restore-asking|lolwut|(cluster|module|memory|latency|config|commandlog)(\|.*)?)$/;

/** By kvstore's own table. The calls of scripts and transactions are counted under their own names. */
export function isWriteHere(fullName: string): boolean | undefined {
  const [name = "", ...rest] = fullName.split("|");
  if (OPERATIONAL.test(name)) return ["migrate", "restore-asking", "cluster|flushslot"].includes(fullName);
  const command = findCommand(name);
  return (
    command &&
    (command.kind === "write" ||
      hasFlag(
        command,
        "write",
        rest.map((word) => Buffer.from(word)),
      ))
  );
}

/** Asks the source first, which also knows its modules' commands. */
export async function classify(client: Client, names: readonly string[]): Promise<UsedCommand[]> {
  const writes = names.length > 0 ? await readWrites(client, names).catch(unlessForbidden) : undefined;
  return names.map((name) => ({ name, isWrite: writes ? writes.has(name) : isWriteHere(name) }));
}

/** The common commands whose event has another name (notify.c's callers). */
const COMMANDS_BY_EVENT: ReadonlyMap<string, readonly string[]> = new Map([
  ["set", ["set", "setex", "psetex", "setnx", "getset", "mset", "msetnx"]],
  ["incrby", ["incrby", "incr", "decr", "decrby"]],
  ["expire", ["expire", "pexpire", "expireat", "pexpireat"]],
  ["del", ["del", "unlink"]],
  ["rename_to", ["rename", "renamenx"]],
  ["hset", ["hset", "hmset", "hsetnx"]],
  ["zincr", ["zincrby"]],
]);

export const commandsOfEvent = (event: string): readonly string[] =>
  COMMANDS_BY_EVENT.get(event) ?? [event.replace("-", "|")];

/** By the group of a command. */
const CLASSES: Readonly<Record<string, string>> = {
  generic: "g",
  string: "$",
  bitmap: "$",
  hyperloglog: "$",
  list: "l",
  set: "s",
  hash: "h",
  "sorted-set": "z",
  geo: "z",
  stream: "t",
};

/** The letter of notify-keyspace-events that turns on the events of the command. */
export const eventClassOf = (fullName: string): string | undefined =>
  CLASSES[findCommand(fullName.split("|")[0] as string)?.group ?? ""];
