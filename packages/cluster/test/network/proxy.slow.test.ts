import { createSocket, type Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { buffer, text } from "node:stream/consumers";
import { Worker } from "node:worker_threads";
import { eventually } from "@coracle/testing";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished } from "vitest";
import type { AddressPlan } from "../../src/machinery/address-plan.ts";
import { addressPlan } from "../../src/network/addresses.ts";
import { claimNetwork, type NetworkClaim } from "../../src/network/claim.ts";
import { startServiceProxy } from "../../src/network/proxy/service-proxy.ts";
import { FakeRegistry } from "./fake-registry.ts";
import { type EndpointSpec, service, slice } from "./objects.ts";
import { test } from "./real-addresses.ts";

let claim: NetworkClaim;
let plan: AddressPlan;
let registry: FakeRegistry;
let proxy: { stop(): Promise<void> };
const events: string[] = [];
const servers: Server[] = [];
const sockets = new Set<Socket>();

beforeAll(async () => {
  claim = await claimNetwork({ preferred: 110 });
  plan = addressPlan(claim.net);
});

afterAll(async () => {
  await claim?.release();
});

beforeEach(async () => {
  registry = new FakeRegistry();
  events.length = 0;
  proxy = await startServiceProxy({
    registry: registry.typed,
    plan,
    loopbackLoadBalancer: true,
    recordEvent: (_about, _type, reason, message) => events.push(`${reason}: ${message}`),
  });
});

afterEach(async () => {
  await proxy.stop();
  await proxy.stop();
  for (const socket of sockets) socket.destroy();
  sockets.clear();
  for (const server of servers.splice(0)) await new Promise((resolve) => server.close(resolve));
});

const port = 7000;
const tcp = [{ name: "main", port, protocol: "TCP" }];

/** Closes the socket at the end of its test. Errors are ignored here, and tests check them where they matter. */
function track(socket: Socket): Socket {
  sockets.add(socket.on("error", () => {}));
  return socket;
}

/** A pod that answers each connection with its name and the caller's address, then echoes. */
async function pod(index: number): Promise<string> {
  const address = plan.pods.at(index);
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    track(socket).write(`pod-${index} hears ${socket.remoteAddress}\n`);
    socket.pipe(socket);
  });
  servers.push(server.listen(port, address));
  await once(server, "listening");
  return address;
}

/** An echoing pod whose listen queue is full until the returned function is called. */
async function overloadedPod(host: string): Promise<() => void> {
  const gate = new Int32Array(new SharedArrayBuffer(4));
  const program = `
    const { parentPort, workerData: { gate, ...address } } = require("node:worker_threads");
    require("node:net").createServer((socket) => socket.on("error", () => {}).pipe(socket)).listen(address, () => {
      parentPort.postMessage("listening");
      Atomics.wait(gate, 0, 0);
    });`;
  const worker = new Worker(program, { eval: true, execArgv: [], workerData: { gate, host, port, backlog: 1 } });
  onTestFinished(async () => void (await worker.terminate()));
  await once(worker, "message");
  // Linux queues one more than the backlog.
  for (let n = 0; n < 2; n++) await reach(host, port);
  return () => {
    Atomics.store(gate, 0, 1);
    Atomics.notify(gate, 0);
  };
}

function publish(name: string, endpoints: readonly EndpointSpec[], extra: object = {}): string {
  const clusterIP = plan.services.at(name.length);
  registry.put("services", service(name, { clusterIP, ports: [{ name: "main", port: 80 }], ...extra }));
  registry.put("endpointslices.discovery.k8s.io", slice(name, endpoints, tcp));
  return clusterIP;
}

/**
 * Connects repeatedly until the proxy serves the address, because changes take effect shortly after they are written.
 */
const reach = (host: string, at = 80, localAddress?: string): Promise<Socket> =>
  eventually(async () => {
    const socket = track(connect({ host, port: at, allowHalfOpen: true, ...(localAddress && { localAddress }) }));
    await once(socket, "connect");
    return socket;
  });

const greeting = async (socket: Socket): Promise<string> => {
  const [chunk] = (await once(socket, "data")) as [Buffer];
  return chunk.toString().trim();
};

const refusal = (host: string, at = 80): Promise<void> =>
  eventually(async () => {
    const socket = connect(at, host);
    const code = await new Promise((resolve) => {
      socket.once("connect", () => resolve("connected"));
      socket.once("error", (error) => resolve("code" in error ? error.code : error));
    });
    socket.destroy();
    expect(code).toBe("ECONNREFUSED");
  });

describe("the Service proxy for TCP", () => {
  test("spreads connections over ready endpoints, and preserves the client's address", async () => {
    const [a, b, c] = [await pod(0), await pod(1), await pod(2)];
    const ip = publish("spread", [{ address: a }, { address: b }, { address: c, ready: false }]);
    const caller = plan.pods.at(99);
    const heard = new Set<string>();
    for (let i = 0; i < 4; i++) {
      const socket = await reach(ip, 80, caller);
      heard.add(await greeting(socket));
      socket.destroy();
    }
    expect([...heard].sort()).toEqual([`pod-0 hears ${caller}`, `pod-1 hears ${caller}`]);
  });

  test("carries megabytes both ways, and forwards a half-close in each direction", async () => {
    const ip = publish("bulk", [{ address: await pod(0) }]);
    const socket = await reach(ip);
    const payload = Buffer.alloc(8 << 20, "coracle");
    socket.end(payload);
    const echoed = await buffer(socket);
    expect(echoed.subarray(echoed.indexOf(10) + 1).equals(payload)).toBe(true);
  });

  test("while a pod's listen queue is full, drops clients that leave, and keeps the data of those that wait", async () => {
    const address = plan.pods.at(7);
    const recover = await overloadedPod(address);
    const ip = publish("full", [{ address }]);
    const [patient, leaving] = [await reach(ip), await reach(ip)];
    const payload = Buffer.alloc(300_000, "coracle");
    patient.write(payload);
    await expect(text(leaving.end("too late"))).rejects.toThrow("ECONNRESET");
    recover();
    expect((await buffer(patient.end())).equals(payload)).toBe(true);
  });

  test("refuses connections without endpoints, and serves once there is one", async () => {
    const ip = publish("late", []);
    await refusal(ip);
    registry.put("endpointslices.discovery.k8s.io", slice("late", [{ address: await pod(0) }], tcp));
    const socket = await reach(ip);
    expect(await greeting(socket)).toMatch(/^pod-0/);
    socket.destroy();
    registry.put("endpointslices.discovery.k8s.io", slice("late", [], tcp));
    await refusal(ip);
  });

  test("continues to the next endpoint when one refuses", async () => {
    const dead = plan.pods.at(5);
    const ip = publish("dead", [{ address: dead }, { address: await pod(0) }]);
    for (let i = 0; i < 3; i++) {
      const socket = await reach(ip);
      expect(await greeting(socket)).toMatch(/^pod-0/);
      socket.destroy();
    }
  });

  test("resets connections to a removed endpoint, keeps those to one that terminates", async () => {
    const [a, b] = [await pod(0), await pod(1)];
    const ip = publish("master", [{ address: a }]);
    const socket = await reach(ip);
    await greeting(socket);
    const draining = { address: a, ready: false, serving: true, terminating: true };
    registry.put("endpointslices.discovery.k8s.io", slice("master", [draining, { address: b }], tcp));
    const next = await eventually(async () => {
      const other = await reach(ip);
      expect(await greeting(other)).toMatch(/^pod-1/);
      return other;
    });
    socket.write("still there\n");
    expect(await greeting(socket)).toBe("still there");
    const failed = once(socket, "error");
    socket.resume();
    registry.put("endpointslices.discovery.k8s.io", slice("master", [{ address: b }], tcp));
    expect((await failed)[0]).toMatchObject({ code: "ECONNRESET" });
    next.destroy();
  });

  test("terminating endpoints take over when no ready one is left", async () => {
    const last = { address: await pod(0), ready: false, serving: true, terminating: true };
    const socket = await reach(publish("last", [last]));
    expect(await greeting(socket)).toMatch(/^pod-0/);
    socket.destroy();
  });

  test("ClientIP affinity keeps a client on the same endpoint", async () => {
    const pods = [await pod(0), await pod(1), await pod(2)];
    const ip = publish(
      "sticky",
      pods.map((address) => ({ address })),
      { sessionAffinity: "ClientIP" },
    );
    const heard = new Set<string>();
    for (let i = 0; i < 6; i++) {
      const socket = await reach(ip, 80, plan.pods.at(50));
      heard.add(await greeting(socket));
      socket.destroy();
    }
    expect(heard.size).toBe(1);
  });

  test("closes the upstream connection when the client aborts", async () => {
    const server = createServer();
    servers.push(server.listen(port, plan.pods.at(8)));
    const ip = publish("abort", [{ address: plan.pods.at(8) }]);
    const accepted = once(server, "connection");
    const client = await reach(ip);
    const [upstream] = (await accepted) as [Socket];
    const failed = once(upstream, "error");
    client.resetAndDestroy();
    upstream.resume();
    expect((await failed)[0]).toMatchObject({ code: "ECONNRESET" });
  });

  test("forwards each Service port to its target port, which may differ between pods", async () => {
    const serve = async (index: number, at: number): Promise<string> => {
      const server = createServer((socket) => track(socket).end(`pod-${index}:${at}\n`));
      servers.push(server.listen(at, plan.pods.at(index)));
      await once(server, "listening");
      return plan.pods.at(index);
    };
    const [a, b] = [await serve(0, 7010), await serve(1, 7020)];
    await serve(0, 7011);
    const clusterIP = plan.services.at(40);
    const ports = [
      { name: "web", port: 80, targetPort: "web" },
      { name: "admin", port: 81, targetPort: "admin" },
    ];
    registry.put("services", service("ports", { clusterIP, ports }));
    const first = slice(
      "ports",
      [{ address: a }],
      [
        { name: "web", port: 7010, protocol: "TCP" },
        { name: "admin", port: 7011, protocol: "TCP" },
      ],
    );
    const second = slice("ports", [{ address: b }], [{ name: "web", port: 7020, protocol: "TCP" }]);
    registry.put("endpointslices.discovery.k8s.io", first);
    registry.put("endpointslices.discovery.k8s.io", { ...second, metadata: { ...second.metadata, name: "ports-2" } });
    await eventually(async () => {
      const heard = [await greeting(await reach(clusterIP)), await greeting(await reach(clusterIP))];
      expect(heard.sort()).toEqual(["pod-0:7010", "pod-1:7020"]);
    });
    expect(await greeting(await reach(clusterIP, 81))).toBe("pod-0:7011");
  });

  test("publishNotReadyAddresses sends connections to pods before they are ready", async () => {
    const ip = publish("early-bird", [{ address: await pod(0), ready: false }], { publishNotReadyAddresses: true });
    expect(await greeting(await reach(ip))).toMatch(/^pod-0/);
  });

  test("a removed Service stops listening", async () => {
    const ip = publish("gone", [{ address: await pod(0) }]);
    (await reach(ip)).destroy();
    registry.drop("services", "default", "gone");
    await refusal(ip);
  });
});

describe("external addresses of Services", () => {
  test("NodePort answers on node addresses and on 127.0.0.1", async () => {
    for (const index of [0, 1]) {
      const status = { addresses: [{ type: "InternalIP", address: plan.node(index) }] };
      registry.put("nodes", { metadata: { name: `node-${index + 1}` }, status });
    }
    const ports = [{ name: "main", port: 80, nodePort: 31_987 }];
    publish("node", [{ address: await pod(0) }], { type: "NodePort", ports });
    for (const host of [plan.node(0), plan.node(1), "127.0.0.1"]) {
      const socket = await reach(host, 31_987);
      expect(await greeting(socket)).toMatch(/^pod-0/);
      socket.destroy();
    }
  });

  test("LoadBalancer gets an address in its status, and 127.0.0.1 at its own port", async () => {
    const ports = [{ name: "main", port: 17_080 }];
    publish("lb", [{ address: await pod(0) }], { type: "LoadBalancer", ports });
    publish("lb-second", [{ address: await pod(1) }], {
      type: "LoadBalancer",
      ports: [{ name: "main", port: 17_081 }],
    });
    const ipOf = (name: string) => registry.get("services", "default", name)?.status?.loadBalancer?.ingress?.[0]?.ip;
    await eventually(() => expect(plan.loadBalancers.contains(ipOf("lb") ?? "")).toBe(true));
    await eventually(() => expect(ipOf("lb-second")).toBeDefined());
    expect(ipOf("lb")).not.toBe(ipOf("lb-second"));
    for (const host of [ipOf("lb") ?? "", "127.0.0.1"]) {
      const socket = await reach(host, 17_080);
      expect(await greeting(socket)).toMatch(/^pod-0/);
      socket.destroy();
    }
    publish("lb", [], { type: "ClusterIP" });
    await eventually(() => expect(ipOf("lb")).toBeUndefined());
  });

  test("a host port that is taken is reported, and the other addresses are still served", async () => {
    const taken = createServer();
    servers.push(taken.listen(17_090, "127.0.0.1"));
    await once(taken, "listening");
    const ports = [{ name: "main", port: 17_090 }];
    const ip = publish("taken", [{ address: await pod(0) }], { type: "LoadBalancer", ports });
    (await reach(ip, 17_090)).destroy();
    await eventually(() => expect(events.join()).toMatch(/PortTaken: 127.0.0.1:17090 is taken/));
  });
});

describe("the Service proxy for UDP", () => {
  const sent = new Set<UdpSocket>();
  afterEach(() => {
    for (const socket of sent) socket.close();
    sent.clear();
  });

  async function bound(address: string, at = 0): Promise<UdpSocket> {
    const socket = createSocket("udp4");
    sent.add(socket);
    socket.bind(at, address);
    await once(socket, "listening");
    return socket;
  }

  /** A pod that answers datagrams with its number and the sender's address. */
  async function udpPod(index: number): Promise<string> {
    const address = plan.pods.at(index);
    const echo = await bound(address, port);
    echo.on("message", (_bytes, from) => echo.send(`pod-${index} hears ${from.address}`, from.port, from.address));
    return address;
  }

  function publishUdp(name: string, addresses: readonly string[], extra: object = {}): string {
    const clusterIP = plan.services.at(70 + name.length);
    registry.put(
      "services",
      service(name, { clusterIP, ports: [{ name: "dns", port: 53, protocol: "UDP" }], ...extra }),
    );
    const target = [{ name: "dns", port, protocol: "UDP" }];
    registry.put(
      "endpointslices.discovery.k8s.io",
      slice(
        name,
        addresses.map((address) => ({ address })),
        target,
      ),
    );
    return clusterIP;
  }

  /** Asks repeatedly until an answer arrives, because datagrams are lost until the proxy listens. */
  async function ask(client: UdpSocket, host: string): Promise<{ answer: string; from: string }> {
    const reply = once(client, "message");
    const again = setInterval(() => client.send("hello", 53, host), 20);
    const [bytes, from] = await reply;
    clearInterval(again);
    return { answer: String(bytes), from: from.address };
  }

  test("a datagram reaches an endpoint and the answer comes back from the Service's address", async () => {
    const clusterIP = publishUdp("udp", [await udpPod(3)]);
    const client = await bound(plan.pods.at(60));
    expect(await ask(client, clusterIP)).toEqual({ answer: `pod-3 hears ${plan.pods.at(60)}`, from: clusterIP });
  });

  test("a client continues with the next endpoint when its own is gone", async () => {
    const [a, b] = [await udpPod(3), await udpPod(4)];
    const clusterIP = publishUdp("udp-moves", [a]);
    const client = await bound(plan.pods.at(61));
    expect((await ask(client, clusterIP)).answer).toMatch(/^pod-3/);
    publishUdp("udp-moves", [b]);
    await eventually(async () => expect((await ask(client, clusterIP)).answer).toMatch(/^pod-4/));
  });

  test("ClientIP affinity holds across a client's sockets", async () => {
    const pods = [await udpPod(3), await udpPod(4), await udpPod(5)];
    const clusterIP = publishUdp("udp-sticky", pods, { sessionAffinity: "ClientIP" });
    const heard = new Set<string>();
    for (let i = 0; i < 5; i++) heard.add((await ask(await bound(plan.pods.at(62)), clusterIP)).answer);
    expect(heard.size).toBe(1);
  });
});

test("the Service proxy serves an existing Service as soon as it has started", async () => {
  await proxy.stop();
  const ip = publish("early", [{ address: await pod(0) }]);
  proxy = await startServiceProxy({ registry: registry.typed, plan, loopbackLoadBalancer: false });
  const socket = connect({ host: ip, port: 80 });
  await once(socket, "connect");
  socket.end();
  expect(await text(socket)).toMatch(/^pod-0/);
});
