/** Three members of kvstore, whose users also keep sessions that expire, and collections that are trimmed. */
import { join } from "node:path";
import { Client } from "../../../systems/kvstore/dist/index.js";
import { defer } from "../../harness/cleanup.ts";
import { type Cluster, serviceAddress } from "../cluster.ts";
import { readKustomization } from "../manifests.ts";
import { allowing, LEASE_LOG, LEASE_LOG_LAW, MIB } from "../resources.ts";
import type { System } from "../system.ts";
import { archiveLaws, type Pair, STORE_AGENT, STORE_STEP_MS, type StoreClient, storeWorkload } from "./store.ts";

const LIVE_BYTES = 24e6;
const SESSIONS_PER_STEP = 150;
const SESSION_MS = 90_000;
const COLLECTION_SIZE = 500;
const STEPS_PER_CONNECTION = 10;
/** With the usual values, 5 GB would be five million keys, and the run would take several times as long. */
const LARGE_VALUE_BYTES = 4000;

const MEMBERS = /^kvstore-\d/;
/** There is one for keys and one for the parts of collections, each with a 32nd of the memory limit. */
const ROW_CACHE_BYTES = (1024 / 32) * MIB;
/** It passes rows to the thread that writes. Its pages take memory from their first use on, as by a restore. */
const STAGING_BUFFER_BYTES = 34 * MIB;

type Commands = readonly (readonly (string | Buffer)[])[];

const set = (pairs: readonly Pair[]) => ["MSET", ...pairs.flat()];

const churnOf = (step: number): Commands => [
  ...Array.from({ length: SESSIONS_PER_STEP }, (_, at) => [
    "SET",
    `s:${step}:${at}`,
    "1",
    "PX",
    `${SESSION_MS + 3 * at}`,
  ]),
  ["XADD", "events", "MAXLEN", `${COLLECTION_SIZE}`, "*", "step", `${step}`],
  ["LPUSH", "recent", `${step}`],
  ["LTRIM", "recent", "0", `${COLLECTION_SIZE - 1}`],
  ["ZADD", "ranking", `${step}`, `member:${step}`],
  ["ZREMRANGEBYRANK", "ranking", "0", `${-COLLECTION_SIZE - 1}`],
  ["HSET", "profile", `field:${step % COLLECTION_SIZE}`, `${step}`],
];

function clientAt(host: string): StoreClient {
  let connection: Client | undefined;
  const close = async (): Promise<void> => {
    await connection?.[Symbol.asyncDispose]();
    connection = undefined;
  };
  defer(close);
  const call = async (commands: Commands) => {
    connection ??= await Client.open({ host, port: 5555, timeoutMs: 60_000 });
    return connection.callAll(commands).catch((error) => close().then(() => Promise.reject(error)));
  };
  return {
    put: async (pairs) => void (await call([set(pairs)])),
    get: async (keys) => (await call([["MGET", ...keys]]))[0] as unknown[],
    async churn(pairs, step) {
      if (step % STEPS_PER_CONNECTION === 0) await close();
      await call([set(pairs), ...churnOf(step)]);
    },
  };
}

const connect = async (cluster: Cluster, valueBytes?: number) =>
  storeWorkload(clientAt(await serviceAddress(cluster, "kvstore-master")), valueBytes);

export const kvstore: System = {
  name: "kvstore",
  namespace: "kvstore",
  liveMegabytes: LIVE_BYTES / 1e6,
  manifests: ({ checkout }) => readKustomization(join(checkout, "systems/kvstore/k8s")),
  agentSettings: STORE_AGENT,
  connect,
  forSizes: {
    connect: (cluster) => connect(cluster, LARGE_VALUE_BYTES),
    note: `Each value has ${LARGE_VALUE_BYTES} bytes, so a megabyte is ${1e6 / LARGE_VALUE_BYTES} keys.`,
  },
  stepMs: STORE_STEP_MS,
  victim: "kvstore-2",
  scaled: "kvstore",
  leader: "kvstore-0",
  lease: { name: "kvstore-leader", statefulSet: "kvstore" },
  ownBackup: (address, dir) => ["systems/kvstore/bin/kvstore.js", "backup", dir, "--host", address],
  canCompact: true,
  laws: {
    memory: allowing("memory", [MEMBERS, 2 * ROW_CACHE_BYTES + STAGING_BUFFER_BYTES + LEASE_LOG.cacheBytes]),
    "open files": allowing("open files", [MEMBERS, LEASE_LOG.segments]),
    // Pages are two thirds full, and a restore holds the data twice.
    files: { follows: "live data", noise: LIVE_BYTES / 2, allowance: 3 * LIVE_BYTES, max: 6 * LIVE_BYTES },
    log: LEASE_LOG_LAW,
    ...archiveLaws(LIVE_BYTES),
  },
};
