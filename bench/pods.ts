/**
 * Creates many pods at once, and measures how long it takes until the scheduler has bound them all, and until all are
 * running. Run: npm run bench -- pods [counts...]
 *
 * The pods do nothing (`sleep`), so the result shows the cluster's own cost: admission, scheduling, and the kubelet's
 * starts and status updates. There are as many nodes as the pods need, since a node takes 110 pods, as in Kubernetes.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { cpuMicros, residentMb } from "./harness/processes.ts";
import { benchmark, type Row, table } from "./harness/report.ts";
import { connectTo, type Send } from "./parts/client.ts";
import { startBenchCluster } from "./parts/cluster.ts";

const counts = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [50, 100, 200];
const podsPerNode = 100;
const pollMs = 50;

const pod = (index: number) => ({
  metadata: { name: `pod-${index}` },
  spec: {
    terminationGracePeriodSeconds: 0,
    containers: [{ name: "main", image: "busybox", command: ["sleep", "3600"] }],
  },
});

interface PodList {
  readonly items: readonly {
    readonly spec: { readonly nodeName?: string };
    readonly status?: { readonly phase?: string };
  }[];
}

async function reach(api: Send, path: string, isDone: (list: PodList) => boolean): Promise<void> {
  while (!isDone(JSON.parse((await api("GET", path)).body) as PodList)) await sleep(pollMs);
}

async function measure(pid: number, api: Send, count: number): Promise<Row> {
  const namespace = `pods-${count}`;
  await api("POST", "/api/v1/namespaces", { metadata: { name: namespace } });
  const path = `/api/v1/namespaces/${namespace}/pods`;
  const [cpu, startedAt] = [cpuMicros(pid), performance.now()];
  const answers = await Promise.all(Array.from({ length: count }, (_, index) => api("POST", path, pod(index))));
  const refused = answers.find(({ status }) => status !== 201);
  if (refused) throw new Error(refused.body);
  const createdMs = performance.now() - startedAt;
  await reach(api, path, ({ items }) => items.every(({ spec }) => spec.nodeName));
  const boundMs = performance.now() - startedAt;
  await reach(api, path, ({ items }) => items.every(({ status }) => status?.phase === "Running"));
  const runningMs = performance.now() - startedAt;
  const micros = cpuMicros(pid) - cpu;
  const row = [
    count,
    createdMs.toFixed(0),
    boundMs.toFixed(0),
    runningMs.toFixed(0),
    (micros / 1000 / count).toFixed(1),
    residentMb(pid),
  ];
  await api("DELETE", path);
  await reach(api, path, ({ items }) => items.length === 0);
  return row;
}

const nodes = Math.ceil(Math.max(...counts) / podsPerNode);
await benchmark(async () => {
  const cluster = await startBenchCluster({ nodes });
  const api = connectTo(cluster.url, cluster.token, 16);
  const rows: Row[] = [];
  for (const count of counts) rows.push(await measure(cluster.pid, api, count));
  const columns = ["pods", "created ms", "bound ms", "running ms", "cluster's CPU ms a pod", "resident MB"];
  return [`Pods created at once, on ${nodes} nodes:`, table(columns, rows)];
});
