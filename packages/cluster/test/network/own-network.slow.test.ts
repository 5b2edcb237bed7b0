/** Pods with a network namespace. The preload leaves their sockets alone, so Node.js stands for any program here. */
import { once } from "node:events";
import { readdirSync, readlinkSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { allowsPodNetworks, eventually } from "@coracle/testing";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { Cluster } from "../../src/index.ts";
import { tryReadFile, tryReadLink } from "../../src/kubelet/host-files.ts";
import { type Agent, agentContainer, agentOf, agentPod, openCluster, restartsOf, startAgent } from "../faults/agent.ts";
import { isolationLevels } from "../kubelet/cluster-fixture.ts";

const canRun = isolationLevels.includes("namespaces") && allowsPodNetworks();

/** The cluster can't tell that this image runs Node.js. */
const images = { server: { command: ["env"] } };
const { command: args, ...container } = agentContainer();
const server = { containers: [{ ...container, image: "server", args }] };

/** Port 7000 tells a client its address, over TCP and UDP. Port 7001 echoes. */
const SERVE = `const net = require("net");
  net.createServer((socket) => socket.on("error", () => {}).end(socket.remoteAddress)).listen(7000, "0.0.0.0");
  net.createServer({ allowHalfOpen: true }, (socket) => socket.on("error", () => {}).pipe(socket)).listen(7001);
  const udp = require("dgram").createSocket("udp4", (_, { address, port }) => udp.send(address, port, address));
  udp.bind(7000);`;

const ask = (from: Agent, host: string, port = 7000) =>
  from.run(`const socket = require("net").connect(${port}, "${host}");
    return new Promise((resolve) => {
      socket.on("data", (data) => resolve(String(data))).on("error", ({ code }) => resolve(code));
      setTimeout(() => resolve(socket.connecting ? "connecting" : "silent"), 400);
    }).finally(() => socket.destroy())`);

const askUdp = (from: Agent, host: string) =>
  from.run(`const socket = require("dgram").createSocket("udp4");
    return new Promise((resolve) => {
      socket.on("message", (data, { address }) => resolve(data + " to " + address)).send("?", 7000, "${host}");
      setTimeout(resolve, 400, "silent");
    }).finally(() => socket.close())`);

const becomes = (find: () => unknown, wanted: unknown) => eventually(async () => expect(await find()).toEqual(wanted));

const networkOf = (agent: Agent) => agent.run(`return require("fs").readlinkSync("/proc/self/ns/net")`);
const pidsIn = (network: unknown) =>
  readdirSync("/proc").filter((pid) => tryReadLink(`/proc/${pid}/ns/net`) === network);

describe.runIf(canRun)("pods with a network of their own", () => {
  let cluster: Cluster;
  let a: Agent;
  let b: Agent;
  let shared: Agent;

  beforeAll(async () => {
    cluster = await openCluster({ images, dnsCacheSeconds: 0 });
    await cluster.registry.create("services", {
      metadata: { name: "to-b", namespace: "default" },
      spec: { selector: { name: "b" }, ports: [{ port: 7000 }] },
    });
    [a, b, shared] = await Promise.all([
      startAgent(cluster, "a", server),
      startAgent(cluster, "b", server),
      startAgent(cluster, "shared"),
    ]);
    for (const agent of [a, b, shared]) await agent.run(SERVE);
  });
  afterEach(() => cluster.faults.clear());
  afterAll(() => cluster?.stop());

  async function openEcho(): Promise<void> {
    await becomes(() => ask(a, b.ip), a.ip);
    await a.run(`kept.heard = "";
      const hear = (text) => (kept.heard += text);
      kept.socket = require("net").connect(7001, "${b.ip}").on("data", hear);
      kept.socket.on("end", () => hear(" end")).on("error", ({ code }) => hear(" " + code)).write("1");
      await require("events").once(kept.socket, "data")`);
  }
  const heard = () => a.run("return kept.heard");

  it("are those of mapped images, and not those of Node.js", async () => {
    const networks = await Promise.all([shared, a, b].map(networkOf));
    expect(networks[0]).toBe(readlinkSync("/proc/self/ns/net"));
    expect(new Set(networks).size).toBe(3);
  });

  it("talk to pods of both kinds from their own address, over TCP and UDP", async () => {
    for (const [from, to] of [
      [a, b],
      [a, shared],
      [shared, a],
    ] as const) {
      await becomes(() => ask(from, to.ip), from.ip);
      await becomes(() => askUdp(from, to.ip), `${from.ip} to ${to.ip}`);
    }
  });

  it("reach Services by name, and the API", async () => {
    await becomes(() => ask(a, "to-b"), a.ip);
    await becomes(() => ask(b, "to-b"), b.ip);
    expect(await a.run(`return (await api("GET", "/version")).status`)).toBe(200);
  });

  it("are refused where nothing listens, and keep their 127.0.0.1 to themselves", async () => {
    await b.run(`require("net").createServer((socket) => socket.end("private")).listen(7002, "127.0.0.1")`);
    await becomes(() => ask(b, "localhost", 7002), "private");
    for (const from of [a, shared]) await becomes(() => ask(from, b.ip, 7002), "ECONNREFUSED");
  });

  it.each([
    ["127.0.0.1", "127.0.0.1"],
    ["127.0.0.1", "host.coracle.internal"],
    // No cluster has this address, so it takes the way to the internet.
    ["127.255.0.1", "127.255.0.1"],
  ])("reach a server on this machine's %s as %s", async (address, name) => {
    const outside = createServer((socket) => socket.on("error", () => {}).end("outside")).listen(0, address);
    onTestFinished(() => void outside.close());
    await once(outside, "listening");
    await becomes(() => ask(a, name, (outside.address() as AddressInfo).port), "outside");
  });

  it("get all of a long answer after closing their half", async () => {
    const code = `const sent = require("crypto").randomBytes(16e6);
      return sent.equals(await require("stream/consumers").buffer(require("net").connect(7001, "${b.ip}").end(sent)))`;
    expect(await a.run(code)).toBe(true);
  });

  it("hear nothing in a partition, and afterwards what was sent meanwhile", async () => {
    await openEcho();
    await cluster.faults.add({ kind: "partition", pods: ["b"] });
    await becomes(() => ask(a, b.ip), "connecting");
    await a.run(`kept.socket.end("2")`);
    await Promise.all([
      becomes(() => ask(a, "to-b"), "connecting"),
      becomes(() => ask(b, shared.ip), "connecting"),
      becomes(() => askUdp(a, b.ip), "silent"),
    ]);
    expect(await heard()).toBe("1");
    await cluster.faults.clear();
    await becomes(heard, "12 end");
  });

  it("can be cut off in one direction, with resets", async () => {
    await openEcho();
    await cluster.faults.add({ kind: "partition", pods: ["b"], direction: "in", reset: true });
    await becomes(heard, "1 ECONNRESET");
    await becomes(() => ask(b, a.ip), b.ip);
  });

  it("get data late under a delay", async () => {
    await openEcho();
    await cluster.faults.add({ kind: "network-delay", pods: ["b"], from: ["a"], delayMs: 300 });
    const roundTrip = `const began = performance.now();
      kept.socket.write("2");
      await require("events").once(kept.socket, "data");
      return performance.now() - began >= 300`;
    await becomes(() => a.run(roundTrip), true);
  });

  it("feel the faults of DNS", async () => {
    await cluster.faults.add({ kind: "dns-error", pods: ["a"] });
    await becomes(() => ask(a, "to-b"), "EAI_AGAIN");
    await becomes(() => ask(b, "to-b"), b.ip);
  });

  it("are joined again, without a restart, if the process that holds the network is killed", async () => {
    const isSandbox = (pid: string) => tryReadFile(`/proc/${pid}/cmdline`)?.includes("sandbox-main");
    process.kill(Number(pidsIn(await networkOf(b)).find(isSandbox)), "SIGKILL");
    await becomes(() => ask(a, b.ip), a.ip);
    await becomes(() => ask(b, a.ip), b.ip);
    expect(restartsOf(b)).toBe(0);
  });

  it("can be asked for by an annotation, and run exec probes inside", async () => {
    const readinessProbe = {
      exec: { command: ["sh", "-c", "nc -z 127.0.0.1 8080 && [ /proc/self/ns/net -ef /proc/1/ns/net ]"] },
      periodSeconds: 1,
    };
    const { metadata, ...pod } = agentPod("asked", { containers: [{ ...agentContainer(), readinessProbe }] });
    const annotations = { "coracle.dev/pod-network": "own" };
    await cluster.registry.create("pods", { ...pod, metadata: { ...metadata, annotations } });
    expect(await networkOf(await agentOf(cluster, "asked"))).not.toBe(await networkOf(shared));
  });

  it("leave no process when they are deleted", async () => {
    const network = await networkOf(a);
    await cluster.registry.delete("pods", "default", "a");
    await becomes(() => pidsIn(network), []);
    await becomes(() => ask(shared, a.ip), "ECONNREFUSED");
  });
});

it("does not start a pod that must have a network of its own and can't, and says why", async () => {
  const cluster = await openCluster({ isolation: "plain", podNetwork: "own" });
  onTestFinished(() => cluster.stop());
  await cluster.registry.create("pods", agentPod("a"));
  const waiting = () => cluster.registry.get("pods", "default", "a")?.status?.containerStatuses?.[0]?.state?.waiting;
  await eventually(() => expect(waiting()?.message).toMatch(/network of its own: .*(is plain|only Linux)/));
});
