/** Runs etcd's own check, which puts new keys at a fixed rate for a minute, judges the server, and deletes them. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { cpuSeconds, startProcess } from "../harness/processes.ts";
import { fixed, type Row } from "../harness/report.ts";
import { endpointsOf, type System, V3 } from "./servers.ts";

export const CHECK_HEAD = ["load", "writes/s", "slowest s", "deviation s", "CPU µs per write", "verdict"];
export const COST_HEAD = ["load", "writes", "CPU µs per write", "CPU µs per deleted key"];

const prefixOf = (load: string): string => `/perf-${load}/`;

/** Resolves with what etcdctl printed. After `timeout` milliseconds it is killed, and its keys stay. */
async function runCheck({ ports }: System, load: string, timeout?: number): Promise<string> {
  const args = [
    "--endpoints",
    endpointsOf(ports),
    "check",
    "perf",
    `--load=${load}`,
    "--prefix",
    prefixOf(load),
    "--auto-compact",
  ];
  const child = startProcess("etcdctl", args, { env: V3, stdio: "pipe", timeout, killSignal: "SIGKILL" });
  const chunks: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr]) stream?.on("data", (chunk: Buffer) => chunks.push(chunk));
  await once(child, "close");
  return Buffer.concat(chunks).toString();
}

export async function checkPerf(system: System, load: string): Promise<{ row: Row; hasPassed: boolean }> {
  const before = cpuSeconds(system.pids());
  const text = await runCheck(system, load);
  const verdict =
    /^(PASS|FAIL)$/m.exec(text)?.[1] ??
    `no verdict: ${text
      .trim()
      .split(/[\r\n]/)
      .at(-1)}`;
  const of = (pattern: RegExp): number => Number(pattern.exec(text)?.[1] ?? Number.NaN);
  const rate = of(/(?:Throughput is|Throughput too low:) (\d+) writes\/s/);
  const slowest = of(/[Ss]lowest request took(?: too long:)? ([\d.]+)/);
  const deviation = of(/Stddev(?: is| too high:) ([\d.]+)/);
  const micros = ((cpuSeconds(system.pids()) - before) * 1e6) / (rate * 60);
  console.error(`check perf ${load}, ${system.name}: ${rate} writes/s, ${verdict}`);
  const row = [
    `${load}, ${system.name}`,
    fixed(rate),
    slowest.toFixed(2),
    deviation.toFixed(3),
    fixed(micros),
    verdict,
  ];
  return { row, hasPassed: verdict === "PASS" };
}

/** The CPU time of the check's first seconds, and of its final deletion. */
export async function costOfCheck(system: System, load: string, seconds: number): Promise<Row> {
  const before = cpuSeconds(system.pids());
  await runCheck(system, load, 1000 * seconds);
  // Writes that were under way, and later the followers' deletions, need time to end.
  await sleep(500);
  const afterPuts = cpuSeconds(system.pids());
  const args = ["--endpoints", endpointsOf(system.ports), "--command-timeout=30s", "del", "--prefix", prefixOf(load)];
  const keys = Number(execFileSync("etcdctl", args, { env: V3, encoding: "utf8" }));
  await sleep(500);
  const costs = [afterPuts - before, cpuSeconds(system.pids()) - afterPuts];
  return [`${load}, ${system.name}`, fixed(keys), ...costs.map((cost) => fixed((1e6 * cost) / keys))];
}
