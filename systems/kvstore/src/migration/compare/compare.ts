/** Compares all keys and function libraries of the source and the store, while the follower runs. */
import { pause } from "@coracle/base/async";
import { formatReply } from "../../client/client.ts";
import { KvStoreError } from "../../errors.ts";
import { printableName } from "../../rdb/format.ts";
import { readInfo } from "../../redis/connection.ts";
import { fieldsIn, keyspaceIn } from "../../redis/queries.ts";
import { itemsOf } from "../../reply.ts";
import { DATABASES } from "../../store/databases/directory.ts";
import {
  type Addresses,
  catchUp,
  openSourceSide,
  openStoreSide,
  type SourceSide,
  type StoreSide,
  tryOnAll,
} from "../sides.ts";
import { statusOf, wrongPhase } from "../status.ts";
import { DatabaseComparison, type DatabaseSides, type Tally } from "./database.ts";
import { callOn, type KeyNode } from "./keyspace.ts";

export interface CompareOptions extends Addresses {
  /** The longest pause of the source's writers, for keys that keep changing. 0 leaves those keys uncompared. */
  readonly maxPauseMs: number;
  readonly onProgress?: (sofar: Comparison) => void;
}

export interface Comparison {
  /** How many keys each side's scan has returned. */
  readonly keys: { source: number; store: number };
  /** The comparison ends at `MAX_LISTED`. */
  readonly differences: string[];
  /** The first `MAX_LISTED`. */
  readonly uncompared: string[];
  uncomparedKeys: number;
  readonly pausesMs: number[];
}

export const MAX_LISTED = 100;
const MAX_LAG_MS = 60_000;

/** Rejects with `refused` if the store does not follow the source. */
export async function compare(options: CompareOptions): Promise<Comparison> {
  await using store = await openStoreSide(options.target);
  const status = statusOf(await store.statuses());
  if (status.phase !== "following") throw wrongPhase(status);
  await using source = await openSourceSide(options.source);
  const result: Comparison = {
    keys: { source: 0, store: 0 },
    differences: [],
    uncompared: [],
    uncomparedKeys: 0,
    pausesMs: [],
  };
  // Otherwise the source's eviction would take every key for recently used. Redis 7.0 lacks it.
  await tryOnAll(source, "CLIENT", "NO-TOUCH", "ON");
  const shared = {
    catchUp: catchUpOfOneCopy(source, store),
    maxPauseMs: options.maxPauseMs,
    whilePaused: pauserOf(source, options.maxPauseMs, result.pausesMs),
    ...(await readTraits(source)),
  };
  await shared.catchUp();
  result.differences.push(...(await compareLibraries(nodesOf(source, store, 0), shared.catchUp)));
  for (const database of await usedDatabases(source, store)) {
    if (database > 0) for (const { client } of source.primaries) await client.call("SELECT", `${database}`);
    const tally = tallyOf(result, database, options.onProgress);
    await new DatabaseComparison({ ...shared, ...nodesOf(source, store, database) }, tally).run();
  }
  await shared.catchUp();
  return result;
}

type Nodes = Pick<DatabaseSides, "source" | "store">;

const nodesOf = ({ primaries }: SourceSide, { shards }: StoreSide, database: number): Nodes => ({
  source: primaries.map(({ slots, client }) => ({ slots, read: (commands) => client.callEach(commands) })),
  store: shards.map((shard) => ({ slots: shard.slots, read: (commands) => shard.read(commands, database) })),
});

function catchUpOfOneCopy(source: SourceSide, store: StoreSide): DatabaseSides["catchUp"] {
  let copy: string | undefined;
  return async () => {
    const id = await catchUp(source, store, MAX_LAG_MS);
    copy ??= id;
    if (id !== undefined && id === copy) return;
    const why = id ? "The copy has begun anew" : `The store is more than ${MAX_LAG_MS / 1000} s behind`;
    throw new KvStoreError("refused", `${why}, so the comparison has no result. See: kvstore migrate status`);
  };
}

const pauserOf =
  (source: SourceSide, maxPauseMs: number, pausesMs: number[]): DatabaseSides["whilePaused"] =>
  async (work) => {
    if (maxPauseMs === 0) return;
    // Writers get at least as much time between two pauses.
    await pause(pausesMs.length > 0 ? maxPauseMs : 0);
    const start = performance.now();
    try {
      if (!(await tryOnAll(source, "CLIENT", "PAUSE", `${maxPauseMs}`, "WRITE"))) return;
      await work(() => performance.now() - start < maxPauseMs);
      pausesMs.push(Math.min(maxPauseMs, Math.round(performance.now() - start)));
    } finally {
      await tryOnAll(source, "CLIENT", "UNPAUSE");
    }
  };

async function readTraits({ primaries }: SourceSide): Promise<Pick<DatabaseSides, "now" | "hasFieldExpiry">> {
  const start = performance.now();
  const infos = await Promise.all(primaries.map(({ client }) => readInfo(client, "server")));
  const startMs = Math.max(...infos.map((info) => Number(info.server_time_usec) / 1000));
  const known = await Promise.all(primaries.map(({ client }) => client.call("COMMAND", "INFO", "hpexpiretime")));
  return { now: () => startMs + performance.now() - start, hasFieldExpiry: known.every((reply) => itemsOf(reply)[0]) };
}

/** In ascending order. */
async function usedDatabases({ primaries }: SourceSide, { first }: StoreSide): Promise<readonly number[]> {
  const used = new Set([0]);
  for (const { client } of primaries)
    for (const { database } of keyspaceIn(await readInfo(client, "keyspace"))) used.add(database);
  const databases = (await first.status()).slots ? 1 : DATABASES;
  for (let database = 1; database < databases; database++)
    if ((await first.read([["DBSIZE"]], database))[0] !== 0) used.add(database);
  return [...used].sort((a, b) => a - b);
}

function tallyOf(result: Comparison, database: number, onProgress: CompareOptions["onProgress"]): Tally {
  const list = (lines: string[], key: Buffer, reason: string): void => {
    const line = `the key ${printableName(key)}${database > 0 ? ` of database ${database}` : ""} ${reason}`;
    if (lines.length < MAX_LISTED) lines.push(line);
  };
  return {
    isFull: () => result.differences.length >= MAX_LISTED,
    count(side, keys) {
      result.keys[side] += keys;
      onProgress?.(result);
    },
    differs: (key, reason) => list(result.differences, key, reason),
    skip(key, reason) {
      result.uncomparedKeys++;
      list(result.uncompared, key, reason);
    },
  };
}

/** Every primary of either side must have the same. */
async function compareLibraries({ source, store }: Nodes, between: () => Promise<void>): Promise<readonly string[]> {
  const theirs = await Promise.all(source.map(librariesOf));
  await between();
  const all = [...theirs, ...(await Promise.all(store.map(librariesOf)))];
  return [...new Set(all.flatMap((libraries) => [...libraries.keys()]))]
    .filter((name) => new Set(all.map((libraries) => libraries.get(name))).size > 1)
    .map((name) => `the function library ${name} is not the same on all primaries`);
}

async function librariesOf(node: KeyNode): Promise<ReadonlyMap<string, string>> {
  const libraries = itemsOf(await callOn(node, "FUNCTION", "LIST", "WITHCODE")).map(fieldsIn);
  return new Map(libraries.map((each) => [formatReply(each.library_name ?? ""), formatReply(each.library_code ?? "")]));
}
