/** Tests what faults of pods do to the programs in them. */
import { once } from "node:events";
import net from "node:net";
import tls from "node:tls";
import { eventually, poll } from "@coracle/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openPki } from "../../src/apiserver/pki/pki.ts";
import type { Cluster, FaultSpec } from "../../src/index.ts";
import { bareID, hasProc, processesOf, statOf } from "../../src/kubelet/process/proc.ts";
import { type Agent, openCluster, startAgent, until } from "./agent.ts";

let cluster: Cluster;
let first: Agent;
let second: Agent;

beforeAll(async () => {
  cluster = await openCluster();
  [first, second] = await Promise.all([startAgent(cluster, "first"), startAgent(cluster, "second")]);
  await second.run(`
    require("net").createServer((socket) => {
      socket.on("error", () => {});
      socket.pipe(socket);
    }).listen(7000);`);
});

afterAll(() => cluster?.stop());

const statesOf = (agent: Agent) => {
  const { containerID = "" } = agent.pod().status?.containerStatuses?.[0] ?? {};
  return processesOf(bareID(containerID)).map((pid) => statOf(pid)?.state);
};

test("the fault kill ends a pod's processes, and the kubelet restarts them", async () => {
  const { status } = await cluster.faults.add({ kind: "kill", pods: ["first"] });
  expect(status).toMatchObject({ phase: "Over", affected: ["default/first"] });
  const container = () => first.pod().status?.containerStatuses?.[0];
  await until(cluster, "pods", () => (container()?.restartCount ?? 0) > 0 && container()?.ready === true);
  expect(container()?.lastState?.terminated).toMatchObject({ exitCode: 137, reason: "Error" });
});

test.runIf(hasProc)("the fault pause stops every process of a pod until it is cleared", async () => {
  const fault = await cluster.faults.add({ kind: "pause", pods: ["first"] });
  // A process shows that it has stopped only when it next gets a CPU.
  await expect.poll(() => new Set(statesOf(first))).toEqual(new Set(["T"]));
  await cluster.faults.clear(fault.id);
  expect(statesOf(first)).not.toContain("T");
  expect(await first.run("return 1 + 1")).toBe(2);
});

test("a fault ends after its duration", async () => {
  const { id } = await cluster.faults.add({ kind: "pause", pods: ["first"], durationMs: 50 });
  await until(cluster, "faults.faults.coracle.dev", () =>
    cluster.faults.list().some((fault) => fault.id === id && fault.status.phase === "Over"),
  );
  expect(statesOf(first)).not.toContain("T");
  await cluster.faults.clear(id);
});

/** The result of an attempt to reach the second pod. */
const dial = (from: Agent, to: Agent) =>
  from.run(`return new Promise((resolve) => {
    const socket = require("net").connect({ host: "${to.ip}", port: 7000 });
    // If this process had no CPU meanwhile, the timer fires before a connection that is already there is reported.
    socket.setTimeout(150, () => setImmediate(() => { socket.destroy(); resolve("lost"); }));
    socket.on("connect", () => { socket.destroy(); resolve("connected"); });
    socket.on("error", ({ code }) => resolve(code));
  })`);

const untilDial = (from: Agent, to: Agent, result: "connected" | "lost") =>
  poll(
    () => dial(from, to),
    (answer) => answer === result,
  );

test("a partition is a NetworkPolicy that isolates pods, and is deleted with the fault", async () => {
  expect(await dial(first, second)).toBe("connected");
  const { id } = await cluster.faults.add({ kind: "partition", pods: ["first"], from: ["second"] });
  expect(cluster.registry.list("networkpolicies.networking.k8s.io")).toHaveLength(1);
  await untilDial(first, second, "lost");
  await cluster.faults.clear(id);
  expect(cluster.registry.list("networkpolicies.networking.k8s.io")).toEqual([]);
  expect(Object.keys(first.pod().metadata.labels ?? {})).toEqual(["app", "name"]);
  await untilDial(first, second, "connected");
});

/** Isolates the first pod, and resolves when its program has noticed that. */
async function isolateFirst(settings: { readonly reset?: boolean } = {}): Promise<string> {
  const { id } = await cluster.faults.add({ kind: "partition", pods: ["first"], ...settings });
  await untilDial(first, second, "lost");
  return id;
}

/**
 * Connects the first pod to a server of this process, which stands for a peer that enforces nothing, as the API server
 * is. Both sides note all that they see.
 */
async function connectOutside(protocol: "net" | "tls") {
  const { certificatePem: cert, keyPem: key } = (await openPki({})).issue(["peer"]);
  const seen: string[] = [];
  const server = protocol === "tls" ? tls.createServer({ cert, key }) : net.createServer();
  const accepted = once(server, protocol === "tls" ? "secureConnection" : "connection");
  await once(server.listen(0, second.ip), "listening");
  const { port } = server.address() as net.AddressInfo;
  await first.run(`const seen = (kept.seen = []);
    kept.socket = require("${protocol}").connect({ host: "${second.ip}", port: ${port}, rejectUnauthorized: false });
    kept.socket.on("data", (bytes) => seen.push(String(bytes))).on("end", () => seen.push("<end>"));
    kept.socket.on("error", ({ code }) => seen.push("<" + code + ">"));
    await require("events").once(kept.socket, "${protocol === "tls" ? "secureConnect" : "connect"}");`);
  const [socket] = (await accepted) as [net.Socket];
  server.close();
  socket.on("data", (bytes) => seen.push(String(bytes))).on("end", () => seen.push("<end>"));
  socket.on("error", ({ code }: NodeJS.ErrnoException) => seen.push(`<${code}>`));
  const bothSaw = async () => ({ pod: await first.run(`return kept.seen.join("")`), peer: seen.join("") });
  return { socket, bothSaw };
}

test.each(["net", "tls"] as const)(
  "a partition stalls connections of %s without an error, and delivers their data when it heals",
  async (protocol) => {
    const { socket, bothSaw } = await connectOutside(protocol);
    const id = await isolateFirst();
    socket.write("down");
    await first.run(`await new Promise((resolve) => kept.socket.write("up ", resolve));
    kept.socket.cork(); kept.socket.write("and "); kept.socket.write(Buffer.from("on")); kept.socket.end();
    kept.socket._handle.readStop(); kept.socket._handle.readStart();`);
    expect(await dial(first, second)).toBe("lost");
    expect(await bothSaw()).toEqual({ pod: "", peer: "" });
    await cluster.faults.clear(id);
    await eventually(async () => expect(await bothSaw()).toEqual({ pod: "down<end>", peer: "up and on<end>" }));
  },
);

test("a close during a partition reaches the peer only after it heals, and a pending connect succeeds", async () => {
  const { bothSaw } = await connectOutside("net");
  const id = await isolateFirst();
  await first.run(`kept.socket.write("never"); await require("events").once(kept.socket.destroy(), "close");
    kept.socket = require("net").connect(7000, "${second.ip}");
    kept.attempt = require("events").once(kept.socket, "connect");`);
  expect(await dial(first, second)).toBe("lost");
  expect(await bothSaw()).toEqual({ pod: "", peer: "" });
  await cluster.faults.clear(id);
  await eventually(async () => expect(await bothSaw()).toEqual({ pod: "", peer: "<ECONNRESET>" }));
  await first.run("await kept.attempt; kept.socket.destroy()");
});

test("a partition with `reset` resets connections on both sides at once", async () => {
  const { bothSaw } = await connectOutside("net");
  const id = await isolateFirst({ reset: true });
  await eventually(async () => expect(await bothSaw()).toEqual({ pod: "<ECONNRESET>", peer: "<ECONNRESET>" }));
  await cluster.faults.clear(id);
  await untilDial(first, second, "connected");
});

test("a one-way partition leaves the other direction open", async () => {
  await first.run(`require("net").createServer((socket) => socket.on("error", () => {})).listen(7000)`);
  const { id } = await cluster.faults.add({ kind: "partition", selector: "name=first", direction: "in" });
  await untilDial(second, first, "lost");
  expect(await dial(first, second)).toBe("connected");
  await cluster.faults.clear(id);
});

test("the fault network-delay delays received data, and keeps its order", async () => {
  const exchange = () =>
    first.run(`return new Promise((resolve, reject) => {
      const socket = require("net").connect({ host: "${second.ip}", port: 7000 });
      const began = performance.now();
      const seen = { text: "", firstMs: 0 };
      socket.on("error", reject);
      socket.on("data", (chunk) => { seen.firstMs ||= performance.now() - began; seen.text += chunk; });
      socket.on("end", () => resolve(seen));
      for (let word = 0; word < 50; word++) socket.write(word + " ");
      socket.end();
    })`) as Promise<{ text: string; firstMs: number }>;
  const words = Array.from({ length: 50 }, (_, word) => `${word} `).join("");
  const { id } = await cluster.faults.add({ kind: "network-delay", pods: ["first"], from: ["second"], delayMs: 300 });
  const late = await poll(exchange, ({ firstMs }) => firstMs >= 299);
  expect(late.text).toBe(words);
  await cluster.faults.clear(id);
  await poll(exchange, ({ firstMs }) => firstMs < 299);
});

test("the fault network-delay also affects an HTTP server", async () => {
  const { id } = await cluster.faults.add({ kind: "network-delay", pods: ["second"], delayMs: 100 });
  const tookMs = async () => {
    const began = performance.now();
    await second.run("");
    return performance.now() - began;
  };
  await poll(tookMs, (ms) => ms >= 99);
  await cluster.faults.clear(id);
});

test("the fault clock-skew shifts Date, also through saved references, but not monotonic time", async () => {
  const hourMs = 3_600_000;
  const times = `const started = performance.now(); await new Promise((resolve) => setTimeout(resolve, 10));
    return { now: Date.now(), made: new Date().getTime(), kept: kept.now(), said: new Date(Date()).getTime(),
             passed: performance.now() - started, isDate: require("fs").statSync("/").mtime instanceof Date,
             given: new Date(5).getTime() }`;
  const { id } = await cluster.faults.add({ kind: "clock-skew", pods: ["first"], offsetMs: hourMs });
  const seen = (await poll(
    () => first.run(times),
    (answer) => (answer as { now: number }).now > Date.now() + hourMs / 2,
  )) as Record<string, number>;
  for (const way of ["made", "kept", "said"])
    expect(Math.abs((seen[way] as number) - (seen.now as number))).toBeLessThan(10_000);
  expect(seen.passed).toBeLessThan(hourMs);
  // An offset cancels out in a difference, so check the reading itself too.
  expect(await first.run("return performance.now()")).toBeLessThan(hourMs);
  expect(seen).toMatchObject({ isDate: true, given: 5 });
  await cluster.faults.clear(id);
  await poll(
    () => first.run("return Date.now()"),
    (now) => (now as number) < Date.now() + hourMs / 2,
  );
});

test("the fault clock-skew with a rate makes time run faster", async () => {
  const { id } = await cluster.faults.add({ kind: "clock-skew", pods: ["second"], rate: 1000 });
  await poll(
    () => second.run("return Date.now()"),
    (now) => (now as number) > Date.now() + 60_000,
  );
  await cluster.faults.clear(id);
});

test("faults that match no pod, or are invalid, are refused and leave nothing behind", async () => {
  await expect(cluster.faults.add({ kind: "pause", pods: ["nobody"] })).rejects.toMatchObject({ code: "no-target" });
  await expect(cluster.faults.add({ kind: "network-delay", pods: ["first"], delayMs: 0 })).rejects.toThrow(
    "spec.delayMs: Invalid value: 0: must be a whole number from 1 to 600000",
  );
  expect(cluster.faults.list().filter(({ status }) => status.phase === "Active")).toEqual([]);
});

const skew = { kind: "clock-skew", offsetMs: 1 } as const;

test.each<[FaultSpec, string]>([
  [{ ...skew, pods: ["nobody"] }, "None of these pods runs in the namespace default."],
  [{ ...skew, selector: "app=agnet" }, "None of these pods runs"],
  [{ ...skew, namespace: "kube-system", pods: ["first"] }, "To reach default/first, set namespace=default."],
  [{ kind: "clock-skew", pods: ["first"] }, "The clock would be right."],
  [{ kind: "pause", pods: ["first", "nobody"] }, "There is no pod nobody in the namespace default."],
  [{ kind: "kill", pods: ["first"], container: "agnet" }, "default/first has no container agnet; it has agent."],
  [{ kind: "volume-full", pods: ["first"], volume: "dta" }, "default/first has no volume dta; it has data, other"],
  [{ kind: "partition", pods: ["first"], from: ["nobody"] }, "None of the pods of from runs"],
  [{ kind: "partition", pods: ["first"], from: ["first"] }, "A pod always reaches itself."],
  [{ kind: "network-delay", pods: ["first"], fromSelector: "a=b", delayMs: 1 }, "None of the pods of from runs"],
  [{ kind: "dns-error", pods: ["nobody"] }, "None of these pods runs"],
  [{ kind: "api-hang", pods: ["nobody"] }, "None of these pods runs"],
  [{ kind: "api-hang", serviceAccount: "demo/db" }, "There is no service account db in the namespace demo."],
  [{ kind: "api-hang", verbs: ["put"] }, "There is no verb put; there are get, list"],
  [{ kind: "api-hang", resources: ["tokenreviews", "lease"] }, "There is no resource lease."],
  [{ kind: "api-hang", resources: ["faults"] }, "Calls for faults are never affected."],
  [{ kind: "api-hang", probability: 0 }, "no call is affected"],
  [{ kind: "api-drop-watches", verbs: ["get"] }, "no watch is closed"],
])("the fault %j is refused, because it would have no effect", async (spec, reason) => {
  await expect(cluster.faults.add(spec)).rejects.toThrow(reason);
});

test("`force` injects a fault that matches no pod yet, and keeps the warning in its status", async () => {
  const { id, status } = await cluster.faults.add({ ...skew, selector: "app=later", force: true });
  expect(status).toMatchObject({ phase: "Active", affected: [], message: expect.stringMatching(/^None of these/) });
  await cluster.faults.clear(id);
});
