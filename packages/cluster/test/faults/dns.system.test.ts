/** Tests what faults of DNS do to the selected pods, and that they affect no others. */
import { ManualClock } from "@coracle/testing";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { cacheNegatives, staleAnswers } from "../../src/faults/effects/dns.ts";
import type { Cluster } from "../../src/index.ts";
import { resolve } from "../../src/network/dns/resolve.ts";
import { isSingleAddress } from "../../src/ports.ts";
import { type Agent, openCluster, startAgent } from "./agent.ts";

/** With a single loopback address, faults of single pods are refused. */
const testOnePod = test.skipIf(await isSingleAddress());

let cluster: Cluster;
let first: Agent;
let second: Agent;

beforeAll(async () => {
  cluster = await openCluster({ dnsCacheSeconds: 0 });
  [first, second] = await Promise.all([startAgent(cluster, "first"), startAgent(cluster, "second")]);
  await createService("web");
});

afterAll(() => cluster?.stop());

const createService = (name: string) =>
  cluster.registry.create("services", {
    metadata: { name, namespace: "default" },
    spec: { selector: { app: name }, ports: [{ port: 80 }] },
  });
const addressOf = (name: string) => cluster.registry.get("services", "default", name)?.spec?.clusterIP;

/** Resolves with an address or an error code. */
const ask = (agent: Agent, name: string) =>
  agent.run(`return require("dns").promises.lookup("${name}").then(({ address }) => address, ({ code }) => code)`);

/** The full name is never passed on to the machine's resolvers, which can't be reached offline. */
const askForService = (agent: Agent, name: string) => ask(agent, `${name}.default.svc.cluster.local.`);

testOnePod("the fault dns-error fails the DNS queries of one pod", async () => {
  const { id } = await cluster.faults.add({ kind: "dns-error", pods: ["first"], names: ["web.default"] });
  expect(await ask(first, "web")).toBe("EAI_AGAIN");
  expect(await ask(first, "kubernetes")).toBe(addressOf("kubernetes"));
  expect(await ask(second, "web")).toBe(addressOf("web"));
  await cluster.faults.clear(id);
  expect(await ask(first, "web")).toBe(addressOf("web"));
});

test("the fault dns-error can answer NXDOMAIN", async () => {
  const { id } = await cluster.faults.add({ kind: "dns-error", names: ["svc.cluster.local"], code: "NXDOMAIN" });
  expect(await askForService(second, "web")).toBe("ENOTFOUND");
  await cluster.faults.clear(id);
});

testOnePod("the fault dns-delay delays DNS answers", async () => {
  const { id } = await cluster.faults.add({ kind: "dns-delay", pods: ["first"], delayMs: 200 });
  const took = `const began = performance.now(); await require("dns").promises.lookup("web"); return performance.now() - began`;
  expect(await first.run(took)).toBeGreaterThanOrEqual(199);
  await cluster.faults.clear(id);
});

testOnePod("the fault dns-stale serves outdated records to one pod until it is cleared", async () => {
  const before = addressOf("web");
  const { id } = await cluster.faults.add({ kind: "dns-stale", pods: ["first"], ageMs: 3_600_000 });
  await cluster.registry.delete("services", "default", "web");
  await createService("newcomer");
  expect(await askForService(first, "web")).toBe(before);
  expect(await askForService(first, "newcomer")).toBe("ENOTFOUND");
  expect(await askForService(second, "web")).toBe("ENOTFOUND");
  expect(await askForService(second, "newcomer")).toBe(addressOf("newcomer"));
  await cluster.faults.clear(id);
  expect(await askForService(first, "web")).toBe("ENOTFOUND");
});

test("the fault dns-stale serves a new record after ageMs, and no sooner", async () => {
  const rules = [];
  const clock = new ManualClock();
  const plan = { dns: "127.9.0.10", domain: "cluster.local" };
  const dns = {
    add(rule) {
      rules.push(rule);
      return () => {};
    },
  };
  onTestFinished(staleAnswers({ ageMs: 100 }, { plan, registry: cluster.registry, clock, dns }).undo);
  const question = { name: "later.default.svc.cluster.local", type: "A" };
  const answers = () =>
    rules[0].apply({ question }, (zone) => resolve({ zone, domain: plan.domain }, question).answers);
  await createService("later");
  clock.advance(99);
  expect(answers()).toEqual([]);
  clock.advance(1);
  expect(answers()).toMatchObject([{ data: addressOf("later") }]);
});

testOnePod("the fault dns-negative-cache keeps answering NXDOMAIN after the Service is created", async () => {
  const { id } = await cluster.faults.add({ kind: "dns-negative-cache", pods: ["first"], ttlMs: 3_600_000 });
  expect(await askForService(first, "missing")).toBe("ENOTFOUND");
  await createService("missing");
  expect(await askForService(first, "missing")).toBe("ENOTFOUND");
  expect(await askForService(second, "missing")).toBe(addressOf("missing"));
  await cluster.faults.clear(id);
  expect(await askForService(first, "missing")).toBe(addressOf("missing"));
});

test("a full dns-negative-cache takes new answers once the old ones have expired", async () => {
  const rules = [];
  let nowMs = 0;
  cacheNegatives(
    { ttlMs: 10 },
    { plan: {}, registry: { list: () => [] }, clock: { now: () => nowMs }, dns: { add: (rule) => rules.push(rule) } },
  );
  const nxDomain = Buffer.from([0, 0, 0, 3, 0, 0, 0, 0]);
  const ask = (name, reply) => rules[0].apply({ id: 0, question: { type: 1, name } }, async () => reply);
  for (let index = 0; index < 10_000; index++) await ask(`old-${index}`, nxDomain);
  nowMs = 10;
  await ask("new", nxDomain);
  expect(await ask("new", undefined)).toEqual(nxDomain);
});
