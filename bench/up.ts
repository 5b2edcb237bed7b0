/**
 * Measures how long `coracle up kvstore` takes, how much memory it needs, and how long writes stop when the leader
 * fails. Run: npm run bench -- up
 *
 * The cluster is started separately first, to measure its time and that of the pods separately. A failover's result is
 * the longest gap between two acknowledged writes of a client that writes continuously through the Service.
 * redis-benchmark alternately uses the address of the leader's pod and that of the Service. The difference is the cost
 * of the cluster's service proxy.
 */

import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { alternate, ratios, timed } from "./harness/measure.ts";
import { residentMb } from "./harness/processes.ts";
import { benchmark, type Row, spread, table } from "./harness/report.ts";
import { type BenchCluster, podProcesses, startBenchCluster } from "./parts/cluster.ts";
import { redisBenchmark } from "./parts/redis.ts";

const rounds = Number(process.argv[2] ?? 5);

let cluster: BenchCluster;
const kubectl = (...args: string[]) => cluster.kubectl("-n", "kvstore", ...args);

/** Writes one key after another, and records the longest time without an acknowledgement. */
class Writer {
  acknowledged = 0;
  longestGapMs = 0;
  #lastAt = performance.now();
  #isStopping = false;
  readonly #host: string;

  constructor(host: string) {
    this.#host = host;
  }

  async run(): Promise<void> {
    while (!this.#isStopping) {
      await this.#session();
      await sleep(5);
    }
  }

  stop(): void {
    this.#isStopping = true;
  }

  #session(): Promise<void> {
    return new Promise((resolve) => {
      const socket = connect(5555, this.#host);
      socket.setTimeout(1000, () => socket.destroy());
      socket.on("connect", () => this.#write(socket));
      socket.on("data", (answer) => {
        if (answer[0] !== 0x2b) return void socket.destroy();
        const now = performance.now();
        this.longestGapMs = Math.max(this.longestGapMs, now - this.#lastAt);
        this.#lastAt = now;
        this.acknowledged++;
        if (this.#isStopping) socket.destroy();
        else this.#write(socket);
      });
      socket.on("error", () => {});
      socket.on("close", () => resolve());
    });
  }

  #write(socket: Socket): void {
    const key = `bench-${this.acknowledged}`;
    socket.write(`*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$1\r\nv\r\n`);
  }
}

const leader = () => kubectl("get", "pods", "-l", "role=master", "-o", "jsonpath={.items[*].metadata.name}");

type Fault = (pod: string) => Promise<unknown>;

const FAULTS: Readonly<Record<string, Fault>> = {
  "leader's process killed (-9)": async (pod) => {
    const { pid } = JSON.parse(await kubectl("exec", pod, "-c", "kvstore", "--", "kvstore", "status", "--json"));
    // The kill may also end the exec command itself.
    await kubectl("exec", pod, "-c", "kvstore", "--", "kill", "-9", String(pid)).catch(() => {});
  },
  "leader's pod deleted": (pod) => kubectl("delete", "pod", pod, "--wait=false"),
  "leader's pod deleted without grace": (pod) => kubectl("delete", "pod", pod, "--grace-period=0", "--force"),
};

async function settled(): Promise<void> {
  const inSync = "jsonpath={.metadata.annotations.coracle\\.dev/in-sync}";
  for (let attempt = 0; attempt < 600; attempt++) {
    const ready = await kubectl("get", "statefulset", "kvstore", "-o", "jsonpath={.status.readyReplicas}");
    const lease = await kubectl("get", "lease", "kvstore-leader", "-o", inSync);
    if (ready === "3" && JSON.parse(lease).members.length === 3) return;
    await sleep(100);
  }
}

async function timeFailover(inject: Fault, host: string): Promise<number> {
  await settled();
  const writer = new Writer(host);
  const running = writer.run();
  await sleep(1000);
  const before = await leader();
  await inject(before);
  for (let attempt = 0; attempt < 300 && (await leader()) === before; attempt++) await sleep(100);
  const until = writer.acknowledged + 100;
  while (writer.acknowledged < until) await sleep(20);
  writer.stop();
  await running;
  return writer.longestGapMs;
}

const LOADS = [
  ["SET, 50 clients", "-t", "set", "-n", "50000", "-c", "50"],
  ["GET, 50 clients", "-t", "get", "-n", "50000", "-c", "50"],
  ["SET, 50 clients, 16 at once", "-t", "set", "-n", "200000", "-c", "50", "-P", "16"],
  ["GET, 50 clients, 16 at once", "-t", "get", "-n", "200000", "-c", "50", "-P", "16"],
] as const;

async function compareAddresses(serviceHost: string): Promise<Row[]> {
  const podHost = await kubectl("get", "pod", await leader(), "-o", "jsonpath={.status.podIP}");
  const rows: Row[] = [];
  for (const [name, ...words] of LOADS) {
    const rateAt = async (host: string) => (await redisBenchmark(host, 5555, words)).perSecond;
    const [direct, proxied] = await alternate([podHost, serviceHost], { rounds }, rateAt);
    rows.push([name, spread(direct), spread(proxied), spread(ratios(proxied, direct), 2)]);
  }
  return rows;
}

await benchmark(async () => {
  cluster = await startBenchCluster({});
  const { seconds } = await timed(() => cluster.coracle("up", "kvstore"));
  await sleep(3000);
  const servers = podProcesses(cluster, (args) => args.includes("server"));
  const rows: Row[] = [
    ["cluster answers after", `${Math.round(cluster.startMs)} ms`],
    ["three pods ready, leader named, after further", `${Math.round(seconds * 1000)} ms`],
    ["memory of the cluster's process", `${residentMb(cluster.pid)} MB`],
    ["memory of each kvstore server", servers.map((pid) => `${residentMb(pid)} MB`).join(", ")],
  ];
  const host = await kubectl("get", "svc", "kvstore-master", "-o", "jsonpath={.status.loadBalancer.ingress[0].ip}");
  const rates = await compareAddresses(host);
  for (const [name, fault] of Object.entries(FAULTS)) {
    const [gaps] = await alternate([fault], { rounds, warmUp: 0 }, (inject) => timeFailover(inject, host));
    rows.push([`${name}: longest pause of writes, ${rounds} rounds`, `${spread(gaps)} ms`]);
  }
  const head = [
    "redis-benchmark, sync mode, three replicas",
    "leader's pod address, a second",
    "through the Service",
    "ratio",
  ];
  return [
    table(["what", "measured"], rows),
    table(head, rates),
    "A process that is killed again and again meets the kubelet's restart back-off, as on any Kubernetes; from then on the Lease has to expire first.",
  ];
});
