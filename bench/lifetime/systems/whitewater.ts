/** Three members of whitewater, by etcd's JSON gateway. Their users also hold leases, and watches that they drop. */
import { request } from "node:http";
import { join } from "node:path";
import { serviceAddress } from "../cluster.ts";
import { postJson } from "../http.ts";
import { adjust, readKustomization } from "../manifests.ts";
import { allowing, DEAD_BUFFER_BYTES, MIB, YOUNG_GENERATION_BYTES } from "../resources.ts";
import type { System } from "../system.ts";
import { archiveLaws, type Pair, STORE_AGENT, STORE_STEP_MS, type StoreClient, storeWorkload } from "./store.ts";

const LIVE_BYTES = 8e6;
const TRANSACTION_KEYS = 125;
const LEASED_KEYS_PER_STEP = 5;
const LEASE_SECONDS = 10;
const STEPS_PER_LEASE = 4;
const WATCH_MS = 3000;

/** Raft's log, on the disk and in memory: 32 MiB before the last snapshot, and as many since. */
const LOG_BYTES = (32 + 32) * MIB;
const SEGMENT_BYTES = 16 * MIB;
/** The appends that a leader has in flight to a member that catches up. */
const INFLIGHT_BYTES = 8 * MIB;
/** A restore holds the data twice. The allocator keeps what such peaks have taken, so they add to the floor. */
const MEMORY_BYTES = LOG_BYTES + LIVE_BYTES + INFLIGHT_BYTES + DEAD_BUFFER_BYTES + YOUNG_GENERATION_BYTES;

const base64 = (content: string | Buffer): string => Buffer.from(content).toString("base64");
const put = ([key, value]: Pair, lease = "0") => ({ request_put: { key: base64(key), value: base64(value), lease } });

function clientAt(host: string): StoreClient {
  const url = `http://${host}:2379/v3`;
  type Responses = { responses: { response_range?: { kvs?: { value: string }[] } }[] };
  const transact = (success: readonly object[]) => postJson<Responses>(`${url}/kv/txn`, { success });
  const watchBriefly = (): void => {
    const watch = request(`${url}/watch`, { method: "POST", agent: false, signal: AbortSignal.timeout(WATCH_MS) });
    watch.on("response", (events) => events.on("error", () => {}).resume()).on("error", () => {});
    watch.end(JSON.stringify({ create_request: { key: base64("lock:"), range_end: base64("lock;") } }));
  };
  let lease: string | undefined;
  return {
    async put(pairs) {
      const parts = Array.from({ length: Math.ceil(pairs.length / TRANSACTION_KEYS) }, (_, at) =>
        pairs.slice(at * TRANSACTION_KEYS, (at + 1) * TRANSACTION_KEYS),
      );
      await Promise.all(parts.map((part) => transact(part.map((pair) => put(pair)))));
    },
    async get(keys) {
      const { responses } = await transact(keys.map((key) => ({ request_range: { key: base64(key) } })));
      return responses.map(({ response_range }) => Buffer.from(response_range?.kvs?.[0]?.value ?? "", "base64"));
    },
    async churn(pairs, step) {
      // The lease is forgotten until the step has succeeded, since it may expire during a pause.
      const last = step % STEPS_PER_LEASE === 0 ? undefined : lease;
      lease = undefined;
      const id = last ?? (await postJson<{ ID: string }>(`${url}/lease/grant`, { TTL: LEASE_SECONDS })).ID;
      if (!last) watchBriefly();
      const locks = Array.from({ length: LEASED_KEYS_PER_STEP }, (_, at) => `lock:${step}:${at}`);
      await transact([...pairs.map((pair) => put(pair)), ...locks.map((key) => put([key, Buffer.from("1")], id))]);
      lease = id;
    },
  };
}

export const whitewater: System = {
  name: "whitewater",
  namespace: "default",
  liveMegabytes: LIVE_BYTES / 1e6,
  manifests({ checkout }) {
    const manifests = readKustomization(join(checkout, "systems/whitewater/k8s/kubernetes-api"));
    adjust(manifests, "whitewater", { replicas: 3, env: { AUTO_COMPACTION_RETENTION: "20s" } });
    return manifests;
  },
  agentSettings: STORE_AGENT,
  connect: async (cluster) => storeWorkload(clientAt(await serviceAddress(cluster, "whitewater-etcd"))),
  stepMs: STORE_STEP_MS,
  victim: "whitewater-2",
  scaled: "whitewater",
  leader: "whitewater-0",
  ownBackup: (address, dir) => [
    "systems/whitewater/bin/whitewater.js",
    "--endpoint",
    `${address}:8090`,
    "snapshot",
    "save",
    join(dir, "store"),
  ],
  laws: {
    memory: allowing("memory", [/^whitewater-\d/, MEMORY_BYTES]),
    // Three snapshots, each with the revisions that are not compacted yet.
    files: { follows: "live data", noise: LIVE_BYTES, max: 8 * LIVE_BYTES },
    log: { follows: "nothing", noise: SEGMENT_BYTES, allowance: LOG_BYTES + SEGMENT_BYTES },
    ...archiveLaws(LIVE_BYTES),
  },
};
