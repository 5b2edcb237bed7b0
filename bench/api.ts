/**
 * Measures how fast the embedded cluster's API answers, compared with a control server in the same run. Run: npm run
 * bench -- api [requests] [concurrency] [rounds]
 *
 * Each round makes a namespace, then creates, gets, patches and lists ConfigMaps while one watch is open. Before each
 * step, the control (see parts/control.ts) receives the same number of requests and returns answers of the same size.
 */

import { median, pluck, ratios } from "./harness/measure.ts";
import { forkProcess, nextMessage, residentMb } from "./harness/processes.ts";
import { benchmark, fixed, type Row, spread, table } from "./harness/report.ts";
import { type Answer, connectTo, type Figures, measure, type Send } from "./parts/client.ts";
import { type BenchCluster, startBenchCluster } from "./parts/cluster.ts";

const [requests = 2000, concurrency = 16, rounds = 3] = process.argv.slice(2).map(Number);
const lists = 50;

interface Step {
  readonly name: string;
  readonly method: string;
  readonly count: number;
  /**
   * The approximate size of the first answer, for the control's first round. Later rounds use the size of the API's
   * answers.
   */
  readonly firstBytes: number;
  readonly send: (api: Send, base: string, index: number) => Promise<Answer>;
}

const configMap = (index: number) => ({ metadata: { name: `c${index}` }, data: { k: "v".repeat(200) } });
const mergePatch = "application/merge-patch+json";

const steps: readonly Step[] = [
  {
    name: "create",
    method: "POST",
    count: requests,
    firstBytes: 600,
    send: (api, base, index) => api("POST", base, configMap(index)),
  },
  {
    name: "get",
    method: "GET",
    count: requests,
    firstBytes: 600,
    send: (api, base, index) => api("GET", `${base}/c${index}`),
  },
  {
    name: "merge-patch",
    method: "PATCH",
    count: requests,
    firstBytes: 400,
    send: (api, base, index) => api("PATCH", `${base}/c${index}`, { data: { k: "w" } }, mergePatch),
  },
  {
    name: `list of ${requests}`,
    method: "GET",
    count: lists,
    firstBytes: 400 * requests,
    send: (api, base) => api("GET", base),
  },
];

interface Pair {
  readonly api: Figures;
  readonly control: Figures;
}

async function runRound(round: number, cluster: BenchCluster, api: Send, controlPid: number, control: Send) {
  const namespace = `bench-${round}`;
  await api("POST", "/api/v1/namespaces", { metadata: { name: namespace } });
  const base = `/api/v1/namespaces/${namespace}/configmaps`;
  const timeoutSeconds = 600;
  void api("GET", `${base}?watch=1&timeoutSeconds=${timeoutSeconds}`).catch(() => {});
  const pairs = new Map<string, Pair>();
  for (const { name, method, count, firstBytes, send } of steps) {
    const body = method === "GET" ? undefined : configMap(0);
    const path = `/${sizes.get(name) ?? firstBytes}`;
    const controlFigures = await measure(controlPid, count, concurrency, () => control(method, path, body));
    const figures = await measure(cluster.pid, count, concurrency, (index) => send(api, base, index));
    sizes.set(name, figures.answerBytes);
    pairs.set(name, { api: figures, control: controlFigures });
  }
  await api("DELETE", `/api/v1/namespaces/${namespace}`);
  return pairs;
}

/** The size of the API's answers, by step. */
const sizes = new Map<string, number>();

function rowOf(name: string, pairs: readonly Pair[]): Row {
  const [api, control] = [pluck(pairs, "api"), pluck(pairs, "control")];
  return [
    name,
    spread(pluck(api, "perSecond")),
    spread(pluck(control, "perSecond")),
    spread(ratios(pluck(api, "perSecond"), pluck(control, "perSecond")), 2),
    fixed(median(pluck(api, "p99Ms")), 1),
    fixed(median(pluck(api, "serverMicros"))),
    fixed(median(pluck(control, "serverMicros"))),
    fixed(median(pluck(api, "clientMicros"))),
  ];
}

const columns = ["", "API/s", "control/s", "ratio", "p99 ms", "CPU µs", "control's CPU µs", "client's CPU µs"];

await benchmark(async () => {
  const cluster = await startBenchCluster();
  const control = forkProcess(new URL("./parts/control.js", import.meta.url), [cluster.pkiDir]);
  const controlUrl = `https://127.0.0.1:${await nextMessage(control)}`;
  const atStart = residentMb(cluster.pid);
  // One connection for each concurrent request, and one for each round's watch.
  const api = connectTo(cluster.url, cluster.token, concurrency + rounds);
  const controlSend = connectTo(controlUrl, "none", concurrency);
  const results: Map<string, Pair>[] = [];
  for (let round = 0; round < rounds; round++)
    results.push(await runRound(round, cluster, api, control.pid ?? 0, controlSend));
  const rowsOf = (some: readonly Map<string, Pair>[]) =>
    steps.map(({ name }) =>
      rowOf(
        name,
        some.map((pairs) => pairs.get(name) as Pair),
      ),
    );
  return [
    `Ready after ${cluster.startMs.toFixed(0)} ms. Resident: ${atStart} MB after the start, ${residentMb(cluster.pid)} MB after the run.`,
    `First round (nothing compiled yet):\n\n${table(columns, rowsOf(results.slice(0, 1)))}`,
    `Median of ${rounds} rounds:\n\n${table(columns, rowsOf(results))}`,
  ];
});
