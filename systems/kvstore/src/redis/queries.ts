/** Reads the settings and statistics of a Redis. */
import { type Client, formatReply } from "../client/client.ts";
import { KvStoreError } from "../errors.ts";
import { itemsOf, type Reply } from "../reply.ts";
import { readInfo } from "./connection.ts";

export interface UsedCommand {
  /** In lower case, such as `config|set`. */
  readonly name: string;
  readonly calls: number;
  readonly isWrite: boolean;
}

/** The items of a flat list, two at a time. */
export const pairsIn = (reply: Reply = null): (readonly [Reply, Reply])[] =>
  itemsOf(reply).flatMap((item, i, items) => (i % 2 === 0 ? [[item, items[i + 1] ?? null] as const] : []));

/** A map, as RESP2 sends it. */
export const fieldsIn = (reply: Reply = null): Record<string, Reply> =>
  Object.fromEntries(pairsIn(reply).map(([name, value]) => [formatReply(name), value]));

/** For `catch`, where the server may forbid a command. */
export const unlessRefused = (error: unknown): undefined | Promise<never> =>
  error instanceof KvStoreError && error.code === "refused" ? undefined : Promise.reject(error);

export async function readConfig(client: Client, ...names: readonly string[]): Promise<Record<string, string>> {
  const pairs = pairsIn(await client.call("CONFIG", "GET", ...names));
  return Object.fromEntries(pairs.map((pair) => pair.map(formatReply)));
}

/** Since the server's start or CONFIG RESETSTAT, including the calls of scripts and transactions. */
export async function readUsedCommands(client: Client): Promise<readonly UsedCommand[]> {
  const used = Object.entries(await readInfo(client, "commandstats"))
    .map(([field, text]) => ({ name: field.replace("cmdstat_", ""), calls: Number(/^calls=(\d+)/.exec(text)?.[1]) }))
    .filter(({ calls }) => calls > 0);
  if (used.length === 0) return [];
  const described = itemsOf(await client.call("COMMAND", "INFO", ...used.map(({ name }) => name)));
  // A renamed command is counted under its first name, which only the list of all commands still has.
  const writes = new Set(writesAmong(described.includes(null) ? itemsOf(await client.call("COMMAND")) : described));
  return used.map(({ name, calls }) => ({ name: name.toLowerCase(), calls, isWrite: writes.has(name.toLowerCase()) }));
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
  const used = await readUsedCommands(client);
  return used.length === 0 ? Number.NaN : used.reduce((sum, { calls, isWrite }) => sum + (isWrite ? calls : 0), 0);
}

/** The databases that have keys, by the fields of INFO. */
export const keyspaceIn = (info: Readonly<Record<string, string>>): { database: number; keys: number }[] =>
  Object.entries(info)
    .filter(([name]) => /^db\d+$/.test(name))
    .map(([name, text]) => ({ database: Number(name.slice(2)), keys: Number(/keys=(\d+)/.exec(text)?.[1]) }));
