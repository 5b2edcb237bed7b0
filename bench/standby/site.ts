/** A cluster with a kvstore from its manifests. */
import { resources } from "@coracle/kube";
import { type Cluster, serviceAddress, settle, startCluster } from "../lifetime/cluster.ts";
import { connectTo } from "../recovery/data.ts";

export const PORT = 5555;
const NAMESPACE = "kvstore";

const KEYS_PER_BATCH = 2000;
const CHECKED_KEYS = 2000;

const keyOf = (number: number): string => `key:${String(number).padStart(10, "0")}`;
const valueFor = (number: number): string => String(number).padStart(32, "v");

/** In the order of their names, which is several times as fast. A promotion reads none of them. */
async function fill(host: string, keys: number): Promise<void> {
  await using client = await connectTo(PORT, host);
  for (let first = 0; first < keys; first += KEYS_PER_BATCH) {
    const numbers = Array.from({ length: Math.min(KEYS_PER_BATCH, keys - first) }, (_, at) => first + at);
    await client.call("MSET", ...numbers.flatMap((number) => [keyOf(number), valueFor(number)]));
  }
}

export interface Site {
  readonly cluster: Cluster;
  /** Of the primary's Service, after the first `up`. */
  host: string;
  coracle(verb: string, ...flags: string[]): Promise<string>;
  /** Resolves with the milliseconds that it took. */
  up(...flags: string[]): Promise<number>;
  /** Starts the store, and leaves it with one member, which takes the keys sooner than three. */
  fill(keys: number): Promise<void>;
  checkKeys(keys: number): Promise<void>;
}

export async function startSite(checkout: string): Promise<Site> {
  const { signal } = new AbortController();
  const cluster = await startCluster({ checkout, namespace: NAMESPACE, timeoutMs: 600_000, signal });
  const site: Site = {
    cluster,
    host: "",
    coracle(verb, ...flags) {
      const command = cluster.coracle(verb, "kvstore", ...flags, "--timeout", "1h");
      return command.done.finally(() => console.error(command.output()));
    },
    async up(...flags) {
      const startMs = performance.now();
      await site.coracle("up", ...flags);
      site.host = await serviceAddress(cluster, "kvstore-master");
      return performance.now() - startMs;
    },
    async fill(keys) {
      await site.up();
      await cluster.kube.patch(resources.statefulSets, "kvstore", { spec: { replicas: 1 } }, { namespace: NAMESPACE });
      await settle(cluster, { name: "kvstore-leader", statefulSet: "kvstore" });
      const startMs = performance.now();
      await fill(site.host, keys);
      console.error(`Filled in ${Math.round((performance.now() - startMs) / 1000)} s.`);
    },
    async checkKeys(keys) {
      await using client = await connectTo(PORT, site.host);
      const sample = Array.from({ length: CHECKED_KEYS }, (_, at) => Math.floor((at * keys) / CHECKED_KEYS));
      const replies = await client.callAll(sample.map((number) => ["GET", keyOf(number)]));
      const wrong = sample.find((number, at) => String(replies[at]) !== valueFor(number));
      if (wrong !== undefined) throw new RangeError(`${keyOf(wrong)} has a wrong value.`);
    },
  };
  return site;
}
