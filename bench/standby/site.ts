/** A cluster with a kvstore from its manifests. */
import { resources } from "@coracle/kube";
import { type Cluster, serviceAddress, settle, startCluster } from "../lifetime/cluster.ts";
import { checkSample, connectTo, fill } from "../recovery/data.ts";

export const PORT = 5555;
const NAMESPACE = "kvstore";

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
      await fill(PORT, keys, site.host);
      console.error(`Filled in ${Math.round((performance.now() - startMs) / 1000)} s.`);
    },
    async checkKeys(keys) {
      await using client = await connectTo(PORT, site.host);
      await checkSample(client, keys);
    },
  };
  return site;
}
