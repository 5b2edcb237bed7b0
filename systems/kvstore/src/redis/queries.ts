/** Reads the settings and statistics of a Redis. */
import { type Client, formatReply } from "../client/client.ts";
import { KvStoreError } from "../errors.ts";
import { itemsOf, type Reply, ReplyMap, ReplyPairs } from "../reply.ts";
import { readInfo } from "./connection.ts";

/** The items of a flat list, two at a time. */
export function pairsIn(reply: Reply = null): readonly (readonly [Reply, Reply])[] {
  if (reply instanceof ReplyMap || reply instanceof ReplyPairs) return reply.pairs;
  const items = itemsOf(reply);
  const pairs: (readonly [Reply, Reply])[] = [];
  for (let i = 0; i < items.length; i += 2) pairs.push([items[i] ?? null, items[i + 1] ?? null]);
  return pairs;
}

/** A map, as RESP2 sends it. */
export const fieldsIn = (reply: Reply = null): Record<string, Reply> =>
  Object.fromEntries(pairsIn(reply).map(([name, value]) => [formatReply(name), value]));

/** For `catch`, where the server may forbid a command. */
export const unlessRefused = (error: unknown): undefined | Promise<never> =>
  error instanceof KvStoreError && error.code === "refused" ? undefined : Promise.reject(error);

/** Redis 6 takes one name at a time. */
export async function readConfig(client: Client, ...names: readonly string[]): Promise<Record<string, string>> {
  const pairs = (await Promise.all(names.map((name) => client.call("CONFIG", "GET", name)))).flatMap(pairsIn);
  return Object.fromEntries(pairs.map((pair) => pair.map(formatReply)));
}

/**
 * The calls of each command by the fields of INFO: since the server's start or CONFIG RESETSTAT, including those of scripts
 * and transactions. Names are in lower case, such as `config|set`.
 */
export const callsIn = (info: Readonly<Record<string, string>>): ReadonlyMap<string, number> =>
  new Map(
    Object.entries(info)
      .filter(([field, text]) => field.startsWith("cmdstat_") && /^calls=[1-9]/.test(text))
      .map(([field, text]) => [field.replace("cmdstat_", "").toLowerCase(), Number(/\d+/.exec(text)?.[0])]),
  );

/** Which of the commands write. Undefined if the server describes none. */
export async function readWrites(client: Client, names: readonly string[]): Promise<ReadonlySet<string> | undefined> {
  const some = itemsOf(await client.call("COMMAND", "INFO", ...names));
  // A renamed command is counted under its first name, which only the list of all commands still has.
  const described = some.includes(null) ? itemsOf(await client.call("COMMAND")) : some;
  return described.length > 0 ? new Set(writesAmong(described)) : undefined;
}

/** The names, in lower case and including subcommands. */
const writesAmong = (commands: readonly Reply[]): string[] =>
  commands.flatMap((command) => {
    const { 0: name = null, 2: flags = null, 9: subcommands = null } = itemsOf(command);
    const isWrite = itemsOf(flags).map(formatReply).includes("write");
    return [...(isWrite ? [formatReply(name).toLowerCase()] : []), ...writesAmong(itemsOf(subcommands))];
  });

/** NaN if the server keeps no counts. Its replication offset would not do: pings and expiries raise that too. */
export async function countWrites(client: Client): Promise<number> {
  const calls = callsIn(await readInfo(client, "commandstats"));
  const writes = calls.size > 0 && (await readWrites(client, [...calls.keys()]));
  return writes ? [...writes].reduce((sum, name) => sum + (calls.get(name) ?? 0), 0) : Number.NaN;
}

/** The databases that have keys, by the fields of INFO. */
export const keyspaceIn = (info: Readonly<Record<string, string>>): { database: number; keys: number }[] =>
  Object.entries(info)
    .filter(([name]) => /^db\d+$/.test(name))
    .map(([name, text]) => ({ database: Number(name.slice(2)), keys: Number(/keys=(\d+)/.exec(text)?.[1]) }));
