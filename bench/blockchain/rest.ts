/**
 * Measures REST requests per second to a node: without rate limits, with local buckets, and with buckets in Redis. The
 * limit is Node's bare HTTP server with an answer of the same size. The client uses a few raw sockets with one request
 * at a time each, so that it needs little CPU itself.
 */

import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { tempDir } from "../harness/cleanup.ts";
import { alternate, inParallel, median, perOperation, ratios, timed } from "../harness/measure.ts";
import { cpuSeconds, findProgram, forkProcess, nextMessage } from "../harness/processes.ts";
import { percent, spread, table } from "../harness/report.ts";
import { startRedis } from "../parts/redis.ts";
import { startOurNode } from "./ours.ts";

const PATH = "/api/v1/blockchain";
const REQUESTS = 4000;
const CONNECTIONS = 16;
const WARM_UP = 2;
const ROUNDS = 5;

interface Contender {
  readonly name: string;
  readonly port: number;
  readonly pid: number;
}

/** Sends `count` requests one after another on one connection. Resolves with the size of the last body. */
async function drive(port: number, count: number): Promise<number> {
  const socket = connect(port, "127.0.0.1");
  const request = `GET ${PATH} HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n`;
  let size = 0;
  let left = count;
  let text = "";
  await once(socket, "connect");
  const done = new Promise<void>((resolve, reject) => {
    socket.on("error", reject);
    socket.on("data", (part) => {
      text += part.toString("latin1");
      const head = text.indexOf("\r\n\r\n");
      if (head === -1) return;
      size = Number(/content-length: (\d+)/i.exec(text)?.[1] ?? Number.NaN);
      if (!text.startsWith("HTTP/1.1 200") || Number.isNaN(size)) return reject(new TypeError(text.slice(0, 300)));
      if (text.length < head + 4 + size) return;
      text = "";
      left--;
      if (left === 0) resolve();
      else socket.write(request);
    });
  });
  socket.write(request);
  await done.finally(() => socket.destroy());
  return size;
}

function limitsFile(dir: string, redisPort: number | undefined): string {
  const path = join(dir, "Settings.toml");
  // More tokens than the benchmark uses up, because only the cost of taking tokens is of interest.
  writeFileSync(
    path,
    `[rate_limiter]
${redisPort === undefined ? "" : `redis_addr = "127.0.0.1:${redisPort}"`}
ip_whitelist = []
[[rate_limiter.limiter]]
strategy = "ip"
global_bucket = { tokens_count = 1000000, add_tokens_every = 1 }
`,
  );
  return path;
}

async function nodeWith(name: string, limits: boolean, redisPort?: number): Promise<Contender> {
  const dir = tempDir();
  const settings = limits ? { RL_SETTINGS_PATH: limitsFile(dir, redisPort) } : {};
  const node = await startOurNode(dir, { NODE_IS_WEB_SERVER: "true", ...settings });
  return { name, port: node.webPort, pid: node.pid };
}

async function bareServer(bytes: number): Promise<Contender> {
  const server = forkProcess(new URL("rest-server.js", import.meta.url), [`${bytes}`]);
  return { name: "bare node:http, the bound", port: await nextMessage(server), pid: server.pid as number };
}

export async function run(): Promise<string[]> {
  const redis = findProgram("redis-server") && (await startRedis({}));
  const all = [await nodeWith("without limits", false), await nodeWith("limits in local buckets", true)];
  if (redis) all.push(await nodeWith("limits in Redis", true, redis.port));
  all.unshift(await bareServer(await drive(all[0]!.port, 1)));
  const timings = await alternate(all, { rounds: ROUNDS, warmUp: WARM_UP }, ({ port, pid }) => {
    const load = () => inParallel(CONNECTIONS, () => drive(port, REQUESTS / CONNECTIONS));
    return timed(load, () => cpuSeconds([pid]));
  });
  const results = timings.map((each) => perOperation(each, REQUESTS));
  const rows = results.map(({ rates, micros }, i) => [
    all[i]!.name,
    spread(rates),
    ...results.slice(0, 2).map((reference) => percent(median(ratios(rates, reference.rates)))),
    spread(micros),
  ]);
  return [
    `GET ${PATH}, ${CONNECTIONS} connections; median of ${ROUNDS} rounds of ${REQUESTS}.`,
    table(["server", "requests/s", "of the bound", "of no limits", "µs of its CPU per request"], rows),
    ...(redis ? [] : ["**redis-server is missing here, so shared limits are not measured.**"]),
  ];
}
