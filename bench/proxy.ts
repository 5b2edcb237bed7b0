/**
 * Compares connections through a Service's address with direct ones to its endpoint, in the same run. Run: npm run
 * bench -- proxy [rounds]
 *
 * Client, proxy and server are separate processes, and the proxy's thread is the same as in a cluster. Direct and
 * proxied rounds alternate, so that other load on the machine affects both. The result is the median of the rounds. On
 * a busy machine the proxy's own CPU time says more than the rates, since a connection through the proxy needs three
 * processes to be scheduled instead of two.
 */

import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { addressPlan } from "../packages/cluster/dist/network/addresses.js";
import { claimNetwork } from "../packages/cluster/dist/network/claim.js";
import { startServiceProxy } from "../packages/cluster/dist/network/proxy/service-proxy.js";
import { defer } from "./harness/cleanup.ts";
import { alternate, inParallel, median, pluck, ratios, timed } from "./harness/measure.ts";
import { cpuMicros, forkProcess, nextMessage } from "./harness/processes.ts";
import { benchmark, fixed, type Row, spread, table } from "./harness/report.ts";

interface Target {
  readonly host: string;
  readonly port: number;
}

const rounds = Number(process.argv[2] ?? 9);
const port = 7777;

/** Sends back whatever it receives. */
function serve(host: string): void {
  createServer({ noDelay: true }, (socket) => socket.on("error", () => {}).pipe(socket)).listen(port, host, () =>
    process.send?.("ready"),
  );
}

/** Runs the proxy of a cluster with one Service. */
async function proxy(net: number): Promise<void> {
  const plan = addressPlan(net);
  const registry = oneService(plan.pods.at(0), plan.services.at(0));
  await startServiceProxy({ registry, plan, loopbackLoadBalancer: false });
  process.send?.("ready");
}

async function open(target: Target): Promise<Socket> {
  const socket = connect({ ...target, noDelay: true });
  await once(socket, "connect");
  return socket;
}

/** Resolves when `bytes` more bytes have arrived. */
const received = (socket: Socket, bytes: number): Promise<void> =>
  new Promise((resolve) => {
    let left = bytes;
    const take = (chunk: Buffer): void => {
      left -= chunk.length;
      if (left > 0) return;
      socket.off("data", take);
      resolve();
    };
    socket.on("data", take);
  });

async function roundTrip(socket: Socket, bytes: Buffer): Promise<void> {
  const answer = received(socket, bytes.length);
  socket.write(bytes);
  await answer;
}

const perSecond = async (count: number, work: () => Promise<unknown>): Promise<number> =>
  count / (await timed(work)).seconds;

const small = Buffer.alloc(64, "x");

/** Connects, waits for one answer and disconnects, like a client without a connection pool. */
async function visit(target: Target): Promise<void> {
  const socket = await open(target);
  await roundTrip(socket, small);
  socket.destroy();
}

const connections =
  (width: number, each: number) =>
  (target: Target): Promise<number> =>
    perSecond(width * each, async () => {
      await inParallel(width, async () => {
        for (let i = 0; i < each; i++) await visit(target);
      });
    });

const exchanges =
  (width: number, each: number) =>
  async (target: Target): Promise<number> => {
    const sockets = await Promise.all(Array.from({ length: width }, () => open(target)));
    const rate = await perSecond(width * each, async () => {
      await Promise.all(
        sockets.map(async (socket) => {
          for (let i = 0; i < each; i++) await roundTrip(socket, small);
        }),
      );
    });
    for (const socket of sockets) socket.destroy();
    return rate;
  };

/** Megabytes per second in both directions. */
async function bulk(target: Target): Promise<number> {
  const megabytes = 128;
  const socket = await open(target);
  const chunk = Buffer.alloc(1 << 20);
  const rate = await perSecond(megabytes, async () => {
    const all = received(socket, megabytes << 20);
    for (let sent = 0; sent < megabytes; sent++) if (!socket.write(chunk)) await once(socket, "drain");
    await all;
  });
  socket.destroy();
  return rate;
}

interface Measure {
  readonly name: string;
  readonly unit: string;
  /** The number of units in one run. */
  readonly units: number;
  /** Units per second. */
  run(target: Target): Promise<number>;
}

const measures: readonly Measure[] = [
  { name: "new connections, one after another", unit: "connection", units: 400, run: connections(1, 400) },
  { name: "new connections, 32 at a time", unit: "connection", units: 960, run: connections(32, 30) },
  { name: "64 bytes there and back, 1 connection", unit: "round trip", units: 3000, run: exchanges(1, 3000) },
  { name: "64 bytes there and back, 32 connections", unit: "round trip", units: 9600, run: exchanges(32, 300) },
  { name: "bulk there and back, 1 connection", unit: "MB", units: 128, run: bulk },
];

async function compare({ name, unit, units, run }: Measure, targets: [Target, Target], proxyPid: number): Promise<Row> {
  const [direct, proxied] = await alternate(targets, { rounds }, async (target) => {
    const before = cpuMicros(proxyPid);
    return { rate: await run(target), micros: (cpuMicros(proxyPid) - before) / units };
  });
  const [directRates, rates] = [pluck(direct, "rate"), pluck(proxied, "rate")];
  const cpu = `${fixed(median(pluck(proxied, "micros")))} µs per ${unit}`;
  return [name, spread(directRates), spread(rates), spread(ratios(rates, directRates), 2), cpu];
}

/** The objects of one Service with one endpoint. */
function oneService(address: string, clusterIP: string) {
  const metadata = { name: "echo", namespace: "default", labels: { "kubernetes.io/service-name": "echo" } };
  const ports = [{ name: "", port, protocol: "TCP" }];
  const endpoints = [{ addresses: [address], conditions: { ready: true } }];
  const objects: Record<string, object> = {
    services: { metadata, spec: { type: "ClusterIP", clusterIP, ports } },
    "endpointslices.discovery.k8s.io": { metadata, addressType: "IPv4", ports, endpoints },
  };
  const store = {
    get: () => undefined,
    modify: async () => undefined,
    subscribe(resource: string, listener: (change: object) => void) {
      const object = objects[resource];
      if (object) listener({ type: "ADDED", object });
      return () => {};
    },
  };
  return store as unknown as Parameters<typeof startServiceProxy>[0]["registry"];
}

async function startChild(role: Record<string, string>): Promise<number> {
  const child = forkProcess(new URL(import.meta.url), [], { env: { ...process.env, ...role } });
  await nextMessage(child);
  return child.pid as number;
}

async function main(): Promise<string[]> {
  const claim = await claimNetwork({ preferred: 200 });
  defer(() => claim.release());
  const plan = addressPlan(claim.net);
  const [direct, proxied] = [
    { host: plan.pods.at(0), port },
    { host: plan.services.at(0), port },
  ];
  await startChild({ ECHO_AT: direct.host });
  const proxyPid = await startChild({ PROXY_NET: String(claim.net) });
  const rows: Row[] = [];
  for (const measure of measures) rows.push(await compare(measure, [direct, proxied], proxyPid));
  return [
    `Client, proxy and echo server are separate processes. Direct and proxied connections take turns, for ${rounds} rounds.`,
    table(["measure", "direct, a second", "through the Service", "ratio", "CPU of the proxy"], rows),
  ];
}

process.once("disconnect", () => process.exit());
if (process.env.ECHO_AT) serve(process.env.ECHO_AT);
else if (process.env.PROXY_NET) await proxy(Number(process.env.PROXY_NET));
else await benchmark(main);
