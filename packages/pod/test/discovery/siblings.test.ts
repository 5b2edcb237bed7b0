/**
 * Pods must find each other even if DNS continues to deny names that were asked for too early, as CoreDNS does for half
 * a minute.
 */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { until } from "@coracle/testing";
import { expect, test } from "vitest";
import { discover } from "../../src/discovery/discover.ts";
import { PodError } from "../../src/errors.ts";
import { manualClock } from "../manual-clock.ts";

const zone = "ring.blue.svc.cluster.local";

/**
 * A DNS cache that all clients share. `publish` makes a name known. It is found from then on, unless somebody has asked
 * for it before.
 */
function dns() {
  const clock = manualClock();
  const published = new Map<string, string>();
  const denied = new Set<string>();
  const asked: string[] = [];
  const look = <T>(name: string, answer: () => T): T => {
    asked.push(name);
    if (published.has(name) && !denied.has(name)) return answer();
    denied.add(name);
    throw new PodError("source", `${name}: ENOTFOUND`);
  };
  const resolver = {
    resolveSrv: async (name: string) => look(name, () => [{ name: `pod-9.${zone}`, port: 1 }]),
    ttlSeconds: async () => 30,
    hasAddress: async (host: string) => look(host, () => true),
    namesOf: async (address: string) =>
      look(address, () => ["10-0-0-1.web.blue.svc.cluster.local", published.get(address) ?? ""]),
  };
  const publish = (pod: string, address: string): void => {
    published.set(`${pod}.${zone}`, address).set(address, `${pod}.${zone}`);
  };
  return { clock, resolver, asked, publish };
}

const env = (name: string, ip: string) => ({ POD_NAME: name, POD_IP: ip, NAMESPACE: "blue" });
const byDns = { SERVICE_NAME: "ring", SERVICE_PORT_NAME: "raft" };

test("a peer is found by its pod name while DNS still denies that SRV records exist", async () => {
  const { clock, resolver, asked, publish } = dns();
  const discovery = discover({ env: { ...env("pod-1", "10.0.0.2"), ...byDns }, port: 8090, clock, resolver });
  await until(() => asked.length > 0, "the first denial");
  publish("pod-0", "10.0.0.1");
  await until(() => {
    clock.advance(100);
    return discovery.peers().length > 0;
  }, "somebody");
  expect(discovery.peers()).toEqual([{ id: "pod-0", host: `pod-0.${zone}`, port: 8090 }]);
  // The pod asks for this name only once DNS may know it, and asks for no other pod's name.
  expect(clock.now()).toBeGreaterThanOrEqual(2000);
  expect(asked.filter((name) => name.startsWith("pod-"))).toEqual([`pod-0.${zone}`]);
  await discovery.stop();
});

test("the search for peers skips a pod that is not in DNS yet, and looks up each pod's name once", async () => {
  const { clock, resolver, asked, publish } = dns();
  const discovery = discover({ env: { ...env("pod-2", "10.0.0.3"), ...byDns }, port: 8090, clock, resolver });
  publish("pod-1", "10.0.0.2");
  await until(() => {
    clock.advance(100);
    return discovery.peers().length > 0;
  }, "somebody");
  expect(discovery.peers().map(({ id }) => id)).toEqual(["pod-1"]);
  expect(asked.filter((name) => name.startsWith("pod-"))).toEqual([`pod-0.${zone}`, `pod-1.${zone}`]);
  await discovery.stop();
});

test("with an empty peers file, a peer is found through the domain of the pod's own address", async () => {
  const dir = await mkdtemp(join(tmpdir(), "siblings-"));
  await writeFile(join(dir, "peers.json"), '{"peers":[]}');
  const { clock, resolver, publish } = dns();
  publish("pod-0", "10.0.0.1");
  publish("pod-1", "10.0.0.2");
  const file = { PEERS_FILE: join(dir, "peers.json") };
  const discovery = discover({ env: { ...env("pod-0", "10.0.0.1"), ...file }, port: 8090, clock, resolver });
  await until(() => {
    clock.advance(100);
    return discovery.peers().length > 0;
  }, "somebody");
  expect(discovery.peers()).toEqual([{ id: "pod-1", host: `pod-1.${zone}`, port: 8090 }]);
  await discovery.stop();
  await rm(dir, { recursive: true });
});
