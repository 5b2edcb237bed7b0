/**
 * Measures a Raft group of three processes on this machine: proposals per second, and what limits the rate, which is
 * the CPU time per proposal in leader and followers, and the number of entries per durable write. Every group of
 * proposals is durable (O_DSYNC) on a majority before it is answered. At the end the leader is killed under load. Run:
 * npm run bench -- raft
 *
 *     npm run bench -- raft [--clients 64,512] [--bytes 256] [--seconds 5]
 */

import type { ChildProcess } from "node:child_process";
import { freePorts } from "@coracle/testing";
import { type Entry, openRaft, type StateMachine } from "../packages/raft/dist/index.js";
import { tempDir } from "./harness/cleanup.ts";
import { inParallel, ownCpuSeconds, type Throughput, throughput } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { askProcess, forkProcess, nextMessage } from "./harness/processes.ts";
import { benchmark, fixed, type Row, table } from "./harness/report.ts";

interface Usage {
  readonly isLeader: boolean;
  readonly cpuSeconds: number;
  readonly writes: number;
  readonly entries: number;
}

class Counter implements StateMachine {
  #applied = 0;
  applied = () => this.#applied;
  apply(entries: readonly Entry[]): readonly unknown[] {
    this.#applied = entries.at(-1)?.index ?? this.#applied;
    return entries.map(({ index }) => index);
  }
  snapshot() {
    async function* nothing() {}
    return { index: this.#applied, chunks: nothing() };
  }
  async restore(index: number): Promise<void> {
    this.#applied = index;
  }
}

const idOf = (number: number): string => number.toString(16).padStart(16, "0");

/** Runs one member, which follows messages from the parent process. */
async function member(number: number, dir: string, ports: readonly number[]): Promise<void> {
  const bootstrap = ports.map((port, i) => ({ id: idOf(i + 1), name: `pod-${i + 1}`, address: `127.0.0.1:${port}` }));
  const counts = { writes: 0, entries: 0 };
  const raft = await openRaft({
    id: idOf(number),
    clusterId: "bench",
    dir,
    stateMachine: new Counter(),
    bootstrap,
    listen: { host: "127.0.0.1", port: ports[number - 1] as number },
    metrics: {
      appended: (entries) => {
        counts.writes++;
        counts.entries += entries;
      },
    },
  });
  await raft.start();
  const usage = (): Usage => ({ isLeader: raft.status().role === "leader", cpuSeconds: ownCpuSeconds(), ...counts });
  const load = async (clients: number, bytes: number, ms: number): Promise<Throughput> => {
    const end = performance.now() + ms;
    const latencies: number[] = [];
    const client = async () => {
      while (performance.now() < end) {
        const begun = performance.now();
        await raft.propose(Buffer.alloc(bytes, 1));
        latencies.push(performance.now() - begun);
      }
    };
    await inParallel(clients, client);
    return throughput(latencies, ms / 1000);
  };
  process.on("message", async (order: { readonly kind: string; readonly args: [number, number, number] }) => {
    process.send?.(order.kind === "usage" ? usage() : await load(...order.args));
  });
  process.send?.("ready");
}

async function main(): Promise<string[]> {
  const { clients: clientCounts, bytes, seconds } = parseOptions({ clients: [64, 512], bytes: 256, seconds: 5 });
  const ports = await freePorts(3);
  const children = ports.map((_, i) =>
    forkProcess(new URL(import.meta.url), ["member", String(i + 1), tempDir(), ports.join()]),
  );
  await Promise.all(children.map(nextMessage));
  const usages = () => Promise.all(children.map((child) => askProcess<Usage>(child, { kind: "usage" })));
  const load = (at: number, clients: number, ms: number) =>
    askProcess<Throughput>(children[at] as ChildProcess, { kind: "load", args: [clients, bytes, ms] });
  let leader = -1;
  while (leader < 0) leader = (await usages()).findIndex((usage) => usage.isLeader);
  const follower = (leader + 1) % 3;
  await load(leader, 64, 2000);
  const rows: Row[] = [];
  for (const clients of clientCounts)
    for (const at of [leader, follower]) {
      const before = await usages();
      const { count, perSecond, p50Ms, p99Ms } = await load(at, clients, seconds * 1000);
      const after = await usages();
      const growth = (i: number, key: "cpuSeconds" | "entries" | "writes") => after[i]![key] - before[i]![key];
      const micros = [leader, follower].map((i) => (growth(i, "cpuSeconds") * 1e6) / count);
      const figures = [perSecond, p50Ms, p99Ms, ...micros, growth(leader, "entries") / growth(leader, "writes")];
      rows.push([at === leader ? "leader" : "follower", clients, ...figures.map((figure) => fixed(figure, 1))]);
    }
  setTimeout(() => children[leader]?.kill("SIGKILL"), 1000);
  const { maxMs } = await load(follower, 8, 4000);
  const head = [
    "at",
    "clients",
    "proposals/s",
    "p50 ms",
    "p99 ms",
    "leader µs/op",
    "follower µs/op",
    "entries per write",
  ];
  return [
    table(head, rows),
    `Leader killed under 8 clients at a follower: the longest that one proposal took was ${fixed(maxMs)} ms; none failed.`,
  ];
}

const [role, number, dir, ports = ""] = process.argv.slice(2);
if (role === "member") await member(Number(number), dir as string, ports.split(",").map(Number));
else await benchmark(main);
