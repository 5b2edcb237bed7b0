/** Tests DNS with the delays of other clusters: endpoints appear late, and answers are cached for all clients. */
import { ManualClock } from "@coracle/testing";
import { expect, test } from "vitest";
import { AnswerCache } from "../../src/network/dns/cache.ts";
import { followCluster } from "../../src/network/dns/cluster-zone.ts";
import { delayedWatch } from "../../src/network/dns/delayed-watch.ts";
import { rcodes, resolve } from "../../src/network/dns/resolve.ts";
import { FakeRegistry } from "./fake-registry.ts";
import { service, slice } from "./objects.ts";

const plan = { dns: "127.9.0.10", domain: "cluster.local" };
const name = "db-0.db.default.svc.cluster.local";

function open() {
  const clock = new ManualClock();
  const registry = new FakeRegistry();
  registry.put("namespaces", { metadata: { name: "default" } });
  registry.put("services", service("db", { clusterIP: "None", ports: [{ name: "raft", port: 8090 }] }));
  const { zone } = followCluster(delayedWatch(registry.typed, clock, 1000), plan);
  const authority = { zone, domain: plan.domain, reverseDomain: "9.127.in-addr.arpa" };
  const cache = new AnswerCache(30, clock);
  const ask = (spelling = name) => {
    const question = { name: spelling, type: "A" as const };
    return cache.resolve(question, () => resolve(authority, question));
  };
  const move = (address: string) =>
    registry.put("endpointslices.discovery.k8s.io", slice("db", [{ address, hostname: "db-0" }], []));
  return { clock, ask, move };
}

test("NXDOMAIN is cached for 30 s, even if the name is created meanwhile", () => {
  const { clock, ask, move } = open();
  move("127.9.16.1");
  expect(ask()).toMatchObject({ rcode: rcodes.nxDomain, authorities: [{ type: "SOA", ttl: 30 }] });
  clock.advance(29_000);
  expect(ask()).toMatchObject({ rcode: rcodes.nxDomain, authorities: [{ type: "SOA", ttl: 1 }] });
  clock.advance(1000);
  expect(ask()).toMatchObject({ rcode: rcodes.noError, answers: [{ data: "127.9.16.1", ttl: 30 }] });
});

test("a cached DNS record is served until its TTL ends, in the letter case of each query", () => {
  const { clock, ask, move } = open();
  move("127.9.16.1");
  clock.advance(1000);
  expect(ask()?.answers).toMatchObject([{ name, data: "127.9.16.1" }]);
  move("127.9.16.2");
  clock.advance(10_000);
  expect(ask("DB-0.db.default.svc.cluster.local")?.answers).toMatchObject([
    { name: "DB-0.db.default.svc.cluster.local", data: "127.9.16.1", ttl: 20 },
  ]);
  clock.advance(20_000);
  expect(ask()?.answers).toMatchObject([{ data: "127.9.16.2" }]);
});
