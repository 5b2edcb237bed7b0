/** What every comparison reads of the two sides, beside their keys. */

import type { Client } from "../../client/client.ts";
import { type KeyDigest, type ReadOptions, readDigest } from "../../redis/digests.ts";
import { type Reply, ReplyError } from "../../reply.ts";
import { DATABASES } from "../../store/databases/directory.ts";
import type { Exclusions } from "../exclusions.ts";
import { type KeyId, keyIdOf } from "../key-id.ts";
import { type OpenPrimary, type SourceSide, type StoreSide, tryOnAll } from "../sides.ts";
import { isForbidden, PROBE_KEY, readDatabases, readSourceInfo, timeMsIn } from "../source-info.ts";
import { digestOfDump } from "./dump-digests.ts";
import { byNode, hiddenLibraries, type KeyNode, librariesOf, readEach, sourceNode, storeNode } from "./keyspace.ts";

export interface Nodes {
  readonly source: readonly KeyNode[];
  readonly store: readonly KeyNode[];
  readonly database: number;
}

export interface Traits {
  readonly hasFieldExpiry: boolean;
  /** Given if the source lacks some of the reads of redis/digests.ts, so that its keys are read by DUMP. */
  readonly dumped: readonly OpenPrimary[] | undefined;
  readonly exclusions: Exclusions;
  /** The time on the source. */
  now(): number;
}

export const nodesOf = ({ primaries }: SourceSide, { shards }: StoreSide, database: number): Nodes => ({
  source: primaries.map((primary) => sourceNode(primary, database)),
  store: shards.map((shard) => storeNode(shard, database)),
  database,
});

/** Those of redis/digests.ts. XINFO's own error for a missing key shows that it is allowed. */
const READS = [
  "TYPE %",
  "PEXPIRETIME %",
  "GETRANGE % 0 0",
  "LRANGE % 0 0",
  "ZRANGE % 0 0",
  "SSCAN % 0",
  "HSCAN % 0",
  "XRANGE % (0-1 +",
  "XINFO STREAM %",
  "XINFO GROUPS %",
  "XPENDING % group",
];

async function probe(client: Client) {
  const lines = ["HPEXPIRETIME % FIELDS 1 field", ...READS];
  const [fields, ...reads] = await client.callEach(lines.map((line) => line.replace("%", PROBE_KEY).split(" ")));
  const says = (reply: Reply | undefined, text: string) =>
    reply instanceof ReplyError && reply.message.startsWith(text);
  const lacksReads =
    says(fields, "NOPERM") || reads.some((reply) => isForbidden(reply) && !says(reply, "ERR no such key"));
  return { lacksReads, hasFieldExpiry: !isForbidden(fields) };
}

async function readTimeMs(client: Client): Promise<number> {
  const [[time], info] = await Promise.all([client.callEach([["TIME"]]), readSourceInfo(client, "server")]);
  return timeMsIn(time, info);
}

/** Also prepares the connections for reading keys. */
export async function readTraits(source: SourceSide, exclusions: Exclusions): Promise<Traits> {
  const { primaries } = source;
  // Otherwise the source's eviction would take every key for recently used. Redis 7.0 lacks it.
  await tryOnAll(source, "CLIENT", "NO-TOUCH", "ON");
  const start = performance.now();
  const startMs = Math.max(...(await Promise.all(primaries.map(({ client }) => readTimeMs(client)))));
  const probed = await Promise.all(primaries.map(({ client }) => probe(client)));
  const dumped = probed.some(({ lacksReads }) => lacksReads) ? primaries : undefined;
  const hasFieldExpiry = !!dumped || probed.every((each) => each.hasFieldExpiry);
  return { now: () => startMs + performance.now() - start, hasFieldExpiry, dumped, exclusions };
}

export function readDigests(
  sides: Nodes & Traits,
  side: "source" | "store",
  all: readonly Buffer[],
  how: Omit<ReadOptions, "hasFieldExpiry">,
): Promise<readonly (KeyDigest | ReplyError)[]> {
  const { dumped, database, hasFieldExpiry } = sides;
  const options = { ...how, hasFieldExpiry };
  if (side === "store" || !dumped) return readEach(sides[side], all, (key) => readDigest(key, options));
  return byNode(dumped, all, async ({ reader }, keys) => {
    const [ids, found] = [keys.map((key) => keyIdOf(database, key)), new Map<KeyId, KeyDigest | ReplyError>()];
    for await (const { keys: dumps, areExpiriesExact } of reader.read(ids))
      for (const dump of dumps) {
        const digest = digestOfDump(dump, options);
        found.set(
          dump.id,
          digest instanceof ReplyError || areExpiriesExact ? digest : { ...digest, isApproximate: true },
        );
      }
    return ids.map((id) => found.get(id) as KeyDigest | ReplyError);
  });
}

/** In ascending order. */
export async function usedDatabases({ primaries }: SourceSide, { first }: StoreSide): Promise<readonly number[]> {
  const used = new Set([0]);
  for (const { client } of primaries) for (const database of await readDatabases(client)) used.add(database);
  const databases = (await first.status()).slots ? 1 : DATABASES;
  for (let database = 1; database < databases; database++)
    if ((await first.read([["DBSIZE"]], database))[0] !== 0) used.add(database);
  return [...used].sort((a, b) => a - b);
}

/** Every primary of either side must have the same. */
export async function compareLibraries(
  { source, store }: Nodes,
  between?: () => Promise<void>,
): Promise<readonly string[]> {
  const theirs = await Promise.all(source.map(librariesOf));
  await between?.();
  const all = [...theirs, ...(await Promise.all(store.map(librariesOf)))];
  return [...new Set(all.flatMap((libraries) => [...libraries.keys()]))]
    .filter((name) => new Set(all.map((libraries) => libraries.get(name))).size > 1)
    .map((name) => `the function library ${name} is not the same on all primaries`);
}

/** For a source whose libraries can't be listed. */
export async function libraryProblems({ primaries }: SourceSide): Promise<{ errors: string[]; warnings: string[] }> {
  const counts = await Promise.all(primaries.map(({ client }) => hiddenLibraries(client)));
  const advice = "Allow FUNCTION LIST for the source's user.";
  return {
    errors: counts.some((count) => count > 0) ? [`The source's function libraries can't be read. ${advice}`] : [],
    warnings: counts.some(Number.isNaN)
      ? [`If the source has function libraries, they are left behind. ${advice}`]
      : [],
  };
}
