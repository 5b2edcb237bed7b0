/** The chart's `externalAccess`, with real clients that come through the load balancers. */
import { join } from "node:path";
import { program, until } from "@coracle/testing";
import { Cluster, Redis } from "ioredis";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { type Installation, install } from "./installation.ts";

const hasPrograms = program("helm") !== undefined && program("kubectl") !== undefined;
const password = "secret";

let coracle: Installation;
beforeAll(async () => {
  if (!hasPrograms) return;
  coracle = await install();
  await coracle.ok("coracle cluster start", { timeoutMs: 300_000 });
  await coracle.ok(`node scripts/charts.mjs kvstore --out ${coracle.home}`);
});
afterAll(() => coracle?.remove());

/** Resolves with the addresses of its members' load balancers. */
async function release(name: string, values: string): Promise<string[]> {
  const common = `fullnameOverride=${name},auth.password=${password},externalAccess.enabled=true,backup.cronJob.enabled=false`;
  await coracle.ok(`helm install ${name} ${join(coracle.home, "kvstore")} --wait --set ${common},${values}`, {
    timeoutMs: 300_000,
  });
  const ips = "-o jsonpath='{.items[*].status.loadBalancer.ingress[0].ip}'";
  return (await coracle.ok(`kubectl get services -l coracle.dev/external-access=${name} ${ips}`)).trim().split(" ");
}

it.runIf(hasPrograms)("Sentinel's client is sent to the primary's load balancer, also after a switchover", async () => {
  const hosts = await release("cache", "replicaCount=2");
  const sentinels = hosts.map((host) => ({ host, port: 26379 }));
  const client = new Redis({ name: "mymaster", sentinels, password, sentinelPassword: password }).on("error", () => {});
  onTestFinished(() => client.disconnect());
  const leads = (pod: string) =>
    until(async () => (await client.info().catch(() => "")).includes(`role:master\r\nkvstore_id:${pod}`), pod);
  await leads("cache-0");
  await client.set("a", "1");
  expect(await client.info("replication")).toContain(`ip=${hosts[1]},port=5555`);
  await coracle.ok(`kubectl patch configmap cache-config -p '{"data":{"MASTER_ORDINAL":"1"}}'`);
  await leads("cache-1");
  expect(await client.get("a")).toBe("1");
  expect(client.stream.remoteAddress).toBe(hosts[1]);
});

it.runIf(hasPrograms)("a client in cluster mode is sent to each shard's load balancer", async () => {
  const hosts = await release("queue", "replicaCount=1,sharding.shards=2");
  const seed = new Redis({ host: hosts[0], port: 5555, password });
  onTestFinished(() => seed.disconnect());
  await until(async () => /cluster_size:2/.test(await seed.cluster("INFO")), "slots in both shards");
  const client = new Cluster([{ host: hosts[0], port: 5555 }], { redisOptions: { password } });
  onTestFinished(() => client.disconnect());
  for (const key of "abcdef") expect(await client.set(key, key)).toBe("OK");
  expect(
    client
      .nodes()
      .map(({ options }) => options.host)
      .sort(),
  ).toEqual(hosts.toSorted());
});
