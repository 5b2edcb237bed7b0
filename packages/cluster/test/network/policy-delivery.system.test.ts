/**
 * Tests when the file that pods read is written: at once for policies and for pods that start under one, and batched
 * for everything else.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Pod } from "kubernetes-types/core/v1.js";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { PolicyTable } from "../../src/network/policy/decide.ts";
import { type NetworkPolicies, startNetworkPolicies } from "../../src/network/policy/network-policies.ts";
import { tempDir } from "../temp-dir.ts";
import { FakeRegistry } from "./fake-registry.ts";

let dir: string;
let registry: FakeRegistry;
let policies: NetworkPolicies;
let waiting: { readonly at: number; run(): void }[];

const clock = {
  now: () => 0,
  after(ms: number, run: () => void) {
    const entry = { at: ms, run };
    waiting.push(entry);
    return () => {
      waiting = waiting.filter((other) => other !== entry);
    };
  },
};

/** Runs all waiting deliveries, and returns how many there were. */
function deliver(): number {
  const due = waiting;
  waiting = [];
  for (const { run } of due) run();
  return due.length;
}

const podNamed = (index: number, address?: string, labels: Record<string, string> = { app: "db" }): Pod => ({
  metadata: { name: `db-${index}`, namespace: "default", uid: `uid-${index}`, labels },
  spec: { containers: [] },
  ...(address && { status: { podIP: address } }),
});

const table = async (): Promise<PolicyTable> => JSON.parse(await readFile(join(dir, "policies.json"), "utf8"));

beforeEach(() => {
  dir = tempDir();
  waiting = [];
  registry = new FakeRegistry();
  policies = startNetworkPolicies({ registry: registry.typed, dir, clock });
});

afterEach(() => policies.stop());

function isolate(app: string): void {
  registry.put("networkpolicies.networking.k8s.io", {
    metadata: { name: app, namespace: "default" },
    spec: { podSelector: { matchLabels: { app } } },
  });
}

test("without a NetworkPolicy, new pods cause no policy file to be written", async () => {
  for (let index = 0; index < 10; index++) registry.put("pods", podNamed(index, `127.9.16.${index}`));
  expect(deliver()).toBe(0);
  await expect(table()).rejects.toMatchObject({ code: "ENOENT" });
});

test("changes are batched into one write of the policy file, later with more pods; heartbeats cause none", async () => {
  isolate("db");
  deliver();
  for (let index = 0; index < 100; index++) registry.put("pods", podNamed(index, `127.9.16.${index}`));
  expect(waiting).toHaveLength(1);
  deliver();
  expect(Object.keys((await table()).pods)).toHaveLength(100);
  registry.put("pods", { ...podNamed(0, "127.9.16.0"), spec: { containers: [], nodeName: "elsewhere" } });
  expect(deliver()).toBe(0);
  registry.put("pods", podNamed(0, "127.9.16.0", { app: "web" }));
  expect(waiting[0]?.at).toBe(50 + 2 * 100);
  deliver();
  expect(Object.keys((await table()).pods)).toHaveLength(99);
});

test("a pod is in the policy file before it starts, even if its status is not written yet", async () => {
  isolate("db");
  deliver();
  registry.put("pods", podNamed(1));
  policies.fileFor(podNamed(1), "127.9.16.1");
  expect((await table()).pods["127.9.16.1"]).toEqual({ ingress: [] });
});

test("a pod that is deleted by force keeps its rules until its processes have ended", async () => {
  isolate("db");
  const pod = podNamed(1, "127.9.16.1");
  registry.put("pods", pod);
  policies.fileFor(pod, "127.9.16.1");
  registry.drop("pods", "default", "db-1");
  deliver();
  expect((await table()).pods).toEqual({ "127.9.16.1": { ingress: [] } });
  policies.ended(pod);
  deliver();
  expect((await table()).pods).toEqual({});
});

test("a reused address gets the rules of its new pod", async () => {
  isolate("db");
  registry.put("pods", podNamed(1, "127.9.16.1"));
  deliver();
  registry.drop("pods", "default", "db-1");
  registry.put("networkpolicies.networking.k8s.io", {
    metadata: { name: "web", namespace: "default" },
    spec: { podSelector: { matchLabels: { app: "web" } }, policyTypes: ["Egress"] },
  });
  deliver();
  registry.put("pods", podNamed(2, undefined, { app: "web" }));
  policies.fileFor(podNamed(2, undefined, { app: "web" }), "127.9.16.1");
  expect((await table()).pods["127.9.16.1"]).toEqual({ egress: [] });
});

test("the policy file is deleted with the last NetworkPolicy", async () => {
  isolate("db");
  deliver();
  await table();
  registry.drop("networkpolicies.networking.k8s.io", "default", "db");
  deliver();
  await expect(table()).rejects.toMatchObject({ code: "ENOENT" });
});
