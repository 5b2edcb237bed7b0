/** Asks both sides what the check needs to know. It changes nothing. Undefined stands for a forbidden command. */

import { type Client, formatReply } from "../../client/client.ts";
import { KvStoreError } from "../../errors.ts";
import { callsIn, fieldsIn, pairsIn, readConfig, unlessRefused } from "../../redis/queries.ts";
import { itemsOf, type Reply, ReplyError } from "../../reply.ts";
import { MIN_REPLICAS, whyNoFence } from "../fence.ts";
import type { ImportClient } from "../import-client.ts";
import { PATTERN } from "../scan/notifications.ts";
import { hasSentinel } from "../sentinel.ts";
import type { OpenPrimary, SourceSide, StoreSide } from "../sides.ts";
import { askSource } from "../source.ts";
import { majorVersionIn, PROBE_KEY, readDatabases, readSourceInfo } from "../source-info.ts";
import { classify, type UsedCommand } from "../write-commands.ts";

type Fields = Readonly<Record<string, string>>;

export interface SourceFacts {
  readonly info: Fields;
  readonly config: Fields | undefined;
  readonly commands: readonly UsedCommand[] | undefined;
  readonly modules: readonly string[] | undefined;
  readonly users: readonly string[] | undefined;
  readonly hasSentinel: boolean;
  readonly databases: readonly number[];
  /** Why it can't be fenced. */
  readonly noFence: string | undefined;
  readonly canSubscribe: boolean;
  /** The error of each command that is not allowed. */
  readonly forbidden: Readonly<Partial<Record<keyof typeof PROBES, string>>>;
}

export interface ShardFacts {
  readonly config: Fields;
  readonly users: readonly string[];
  readonly commands: ReadonlySet<string>;
  /** NaN if unknown. */
  readonly freeBytes: number;
}

export interface Facts {
  readonly primaries: readonly SourceFacts[];
  readonly isCluster: boolean;
  readonly isResharding: boolean;
  readonly shards: readonly ShardFacts[];
  readonly isSharded: boolean;
  /** Without those of a migration that is under way. */
  readonly storeKeys: number;
  readonly maxWordBytes: number;
}

/** Settings on which applications depend. */
export const SHARED_SETTINGS = ["maxmemory-policy", "notify-keyspace-events"];
const SOURCE_SETTINGS = [...SHARED_SETTINGS, MIN_REPLICAS, "client-output-buffer-limit"];

/** Each has a word in place of a number, so a server that allows the command objects to that, and does nothing. */
const PROBES = {
  PSYNC: ["?", "probe"],
  REPLCONF: ["listening-port", "probe"],
  "CLIENT PAUSE": ["probe"],
  "CLIENT KILL": ["ID", "probe"],
  SCAN: ["probe"],
  // These change nothing.
  DUMP: [PROBE_KEY],
  PTTL: [PROBE_KEY],
  PEXPIRETIME: [PROBE_KEY],
  SELECT: ["0"],
} as const;
const ALLOWED = /integer|greater than 0|syntax error|invalid cursor|^(MOVED|ASK|CLUSTERDOWN)/;
const NOT_NOW = /^(LOADING|BUSY|NOMASTERLINK|MASTERDOWN) /;

export async function readFacts(source: SourceSide, store: StoreSide): Promise<Facts> {
  const statuses = await store.statuses();
  return {
    primaries: await Promise.all(source.primaries.map(readSourceFacts)),
    isCluster: source.isCluster,
    isResharding: source.isResharding,
    shards: await Promise.all(store.shards.map(readShardFacts)),
    isSharded: statuses.some(({ slots }) => slots),
    storeKeys: statuses.reduce((sum, { record, keys }) => sum + (record?.phase === "importing" ? 0 : keys), 0),
    maxWordBytes: Math.min(...statuses.map(({ maxWordBytes }) => maxWordBytes)),
  };
}

const textsIn = (reply: Reply = null): string[] => itemsOf(reply).map(formatReply);
const namesIn = (reply: Reply): string[] => itemsOf(reply).map((item) => formatReply(fieldsIn(item).name ?? ""));

async function readSourceFacts({ client, node }: OpenPrimary): Promise<SourceFacts> {
  const info = await readSourceInfo(client);
  const used = [...callsIn(await readSourceInfo(client, "commandstats")).keys()];
  return {
    info,
    config: await readConfig(client, ...SOURCE_SETTINGS).catch(unlessRefused),
    commands: used.length > 0 ? await classify(client, used) : undefined,
    databases: await readDatabases(client),
    noFence: await whyNoFence(client),
    canSubscribe:
      (await askSource(node, "PSUBSCRIBE", (own) => own.call("PSUBSCRIBE", PATTERN)).then(Boolean, unlessRefused)) ??
      false,
    modules: await client.call("MODULE", "LIST").then(namesIn, unlessRefused),
    users: await client.call("ACL", "USERS").then(textsIn, unlessRefused),
    hasSentinel: await hasSentinel(client),
    forbidden: await findForbidden(client),
  };
}

export const whyNoReplication = (forbidden: SourceFacts["forbidden"]): string | undefined =>
  forbidden.PSYNC ?? forbidden.REPLCONF;

export const whyNoScan = (forbidden: SourceFacts["forbidden"]): string | undefined =>
  forbidden.SCAN ?? forbidden.DUMP ?? forbidden.PTTL;

export async function findForbidden(client: Client): Promise<SourceFacts["forbidden"]> {
  const info = await readSourceInfo(client, "server", "replication");
  const forbidden: Record<string, string> = {};
  // An older Redis would answer the probe of PSYNC with a dump.
  if (!(majorVersionIn(info) >= 7 && info.master_replid)) forbidden.PSYNC = "that needs Redis 7, and INFO replication";
  for (const [command, args] of Object.entries(PROBES).filter(([name]) => !forbidden[name])) {
    const [reply] = await client.callEach([[...command.split(" "), ...args]]);
    if (reply instanceof ReplyError && NOT_NOW.test(reply.message)) throw new KvStoreError("refused", reply.message);
    if (reply instanceof ReplyError && !ALLOWED.test(reply.message))
      forbidden[command] = reply.message.replace(/, with args beginning.*/, "");
  }
  return forbidden;
}

async function readShardFacts(shard: ImportClient): Promise<ShardFacts> {
  const replies = await shard.read([
    ["CONFIG", "GET", "maxmemory", ...SHARED_SETTINGS],
    ["ACL", "USERS"],
    ["COMMAND", "LIST"],
    ["INFO", "persistence"],
  ]);
  const refusal = replies.find((reply) => reply instanceof ReplyError);
  if (refusal) throw new KvStoreError("refused", `The store can't be checked: ${refusal.message}`);
  const [config, users, commands, info = ""] = replies;
  return {
    config: Object.fromEntries(pairsIn(config).map(textsIn)),
    users: textsIn(users),
    commands: new Set(textsIn(commands)),
    freeBytes: Number(/^disk_free_bytes:(\d+)/m.exec(formatReply(info))?.[1]),
  };
}
