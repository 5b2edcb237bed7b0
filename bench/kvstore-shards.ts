/**
 * What kvstore's shards cost: the time to move half of the slots, beside Valkey 9; how long a handover pauses writes; and
 * the CPU time of a write without shards, with one and with four. Each shard is one process here, without replicas, and
 * so is each node of Valkey, with `appendfsync always`.
 *
 *     npm run bench -- kvstore-shards [--keys 2000000] [--writes 200000] [--handovers 8]
 *
 * `VALKEY=` names Valkey's server, if it is not on the PATH.
 */
import { type ChildProcess, fork, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { eventually, freePort, poll, until } from "@coracle/testing";
import { Client } from "../systems/kvstore/dist/index.js";
import { slotOf } from "../systems/kvstore/dist/shards/slot.js";
import type { Report, Setup } from "./parts/kvstore-shard.js";

const { values: options } = parseArgs({
  allowPositionals: true,
  options: {
    keys: { type: "string", default: "2000000" },
    writes: { type: "string", default: "200000" },
    handovers: { type: "string", default: "8" },
  },
});
const HOST = "127.0.0.1";
const VALKEY = process.env.VALKEY ?? "valkey-server";
const VALUE = "v".repeat(100);
const PIPELINE = 1000;
const TIMEOUT_MS = 200_000;
const dir = mkdtempSync(join(tmpdir(), "kvstore-shards-"));
const running = new Set<ChildProcess>();
const connect = (port: number): Promise<Client> => Client.open({ host: HOST, port, timeoutMs: TIMEOUT_MS });
const keysOf = (count: number): string[] => Array.from({ length: count }, (_, i) => `key:${i}`);
const median = (numbers: readonly number[]): number => numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? 0;

/** Of all threads. Linux counts hundredths of a second. */
function cpuSeconds(): number {
  const fields = [...running].map(({ pid }) => readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" "));
  return fields.reduce((sum, of) => sum + Number(of?.[11]) + Number(of?.[12]), 0) / 100;
}

async function stopAll(): Promise<void> {
  await Promise.all([...running].map((child) => child.kill("SIGKILL") && once(child, "exit")));
  running.clear();
}

async function write(port: number, keys: readonly string[]): Promise<void> {
  await using client = await connect(port);
  for (let i = 0; i < keys.length; i += PIPELINE)
    await client.callAll(keys.slice(i, i + PIPELINE).map((key) => ["SET", key, VALUE]));
}

/** Far faster than `write`, but only for a store that has no shards yet. */
async function fill(port: number, keys: readonly string[]): Promise<void> {
  await using client = await connect(port);
  for (let i = 0; i < keys.length; i += PIPELINE)
    await client.callAll([["MSET", ...keys.slice(i, i + PIPELINE).flatMap((key) => [key, VALUE])]]);
}

async function startShards(count: number) {
  const ports: [number, number][] = [];
  for (let shard = 0; shard < count; shard++) ports.push([await freePort(), await freePort()]);
  const folder = mkdtempSync(join(dir, "store-"));
  const members = ports.map((_, shard) => {
    const setup: Setup = { shard, ports, dir: join(folder, String(shard)) };
    return fork(new URL("./parts/kvstore-shard.js", import.meta.url), [JSON.stringify(setup)]);
  });
  for (const member of members) running.add(member);
  await Promise.all(members.map((member) => once(member, "message")));
  const tell = async (wanted: number): Promise<Report> => {
    const answers = members.map((member) => member.send(wanted) && once(member, "message"));
    return ((await Promise.all(answers))[0] as [Report])[0];
  };
  const reach = (wanted: number, isThere = ({ progress }: Report) => progress.isBalanced): Promise<Report> =>
    poll(() => sleep(50).then(() => tell(wanted)), isThere, TIMEOUT_MS);
  return { portOf: (shard: number): number => ports[shard]?.[0] ?? 0, reach };
}

async function timed(name: string, work: () => Promise<unknown>): Promise<void> {
  const [began, cpu] = [performance.now(), cpuSeconds()];
  await work();
  console.log(`| ${name} | ${((performance.now() - began) / 1000).toFixed(2)} | ${(cpuSeconds() - cpu).toFixed(2)} |`);
}

function checkMoved(arrived: unknown, keys: readonly string[]): void {
  const expected = keys.filter((key) => slotOf(Buffer.from(key)) >= 8192).length;
  if (arrived !== expected) throw new RangeError(`The target has ${arrived} keys instead of ${expected}.`);
}

async function moveInKvstore(keys: readonly string[]): Promise<void> {
  const { portOf, reach } = await startShards(2);
  await fill(portOf(0), keys);
  await reach(1);
  // A long read waits until all changes are in the data file.
  await using client = await connect(portOf(0));
  await client.call("KEYS", "none*");
  await timed("kvstore, until the target serves", () => reach(2, ({ progress }) => progress.shards[1]?.slots === 8192));
  await timed("kvstore, then until the source has removed them", () => reach(2));
  const { pausesMs } = (await reach(2)).progress;
  console.log(`| kvstore, of the first: from freeze to accept | ${(Math.max(...pausesMs) / 1000).toFixed(2)} | |`);
  await using target = await connect(portOf(1));
  checkMoved(await target.call("DBSIZE"), keys);
}

async function moveInValkey(keys: readonly string[]): Promise<void> {
  const start = async (name: string) => {
    const [port, busPort] = [await freePort(), await freePort()];
    mkdirSync(join(dir, name));
    const settings = { bind: HOST, port, "cluster-port": busPort, "cluster-enabled": "yes", dir: join(dir, name) };
    const durable = { appendonly: "yes", appendfsync: "always", "auto-aof-rewrite-percentage": 0, save: "" };
    const flags = Object.entries({ ...settings, ...durable }).flatMap(([flag, value]) => [`--${flag}`, `${value}`]);
    const server = spawn(VALKEY, flags, { stdio: "ignore" });
    running.add(server);
    const client = await eventually(() => connect(port));
    if (!String(await client.call("INFO", "server")).includes(`process_id:${server.pid}\r`))
      throw new RangeError(`Another program listens on port ${port}.`);
    return { port, busPort, client, id: String(await client.call("CLUSTER", "MYID")) };
  };
  const [source, target] = [await start("source"), await start("target")];
  await source.client.call("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
  await source.client.call("CLUSTER", "MEET", HOST, `${target.port}`, `${target.busPort}`);
  for (const { client } of [source, target])
    await until(async () =>
      /cluster_state:ok.*cluster_known_nodes:2/s.test(String(await client.call("CLUSTER", "INFO"))),
    );
  await write(source.port, keys);
  const hasMoved = async (): Promise<boolean> => {
    await sleep(50);
    return /myself.* 8192-16383/.test(String(await target.client.call("CLUSTER", "NODES")));
  };
  await timed("Valkey, until the target serves", async () => {
    await source.client.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "8192", "16383", "NODE", target.id);
    await until(hasMoved, "Valkey's move", TIMEOUT_MS);
  });
  checkMoved(await target.client.call("DBSIZE"), keys);
}

/** Moves the slots there and back, while a client writes to one of them. */
async function pauses(handovers: number): Promise<void> {
  const { portOf, reach } = await startShards(2);
  await reach(1);
  await write(portOf(0), keysOf(20_000));
  const clients = [await connect(portOf(0)), await connect(portOf(1))];
  let [isOver, longestMs] = [false, 0];
  const writing = (async () => {
    for (let [shard, last] = [0, performance.now()]; !isOver; ) {
      if (await clients[shard]?.call("INCR", "{a}counter").catch(() => undefined)) {
        longestMs = Math.max(longestMs, performance.now() - last);
        last = performance.now();
      } else shard = 1 - shard;
    }
  })();
  const gaps: number[] = [];
  for (let round = 0; round < handovers; round++) {
    longestMs = 0;
    await reach(round % 2 === 0 ? 2 : 1);
    gaps.push(Math.round(longestMs));
  }
  isOver = true;
  await writing;
  const { pausesMs } = (await reach(1)).progress;
  console.log(`\nFrom freeze to accept: median ${median(pausesMs)} ms (${pausesMs.join(", ")}).`);
  console.log(
    `The longest gap between a client's writes in each move: median ${median(gaps)} ms (${gaps.join(", ")}).`,
  );
}

/** Each shard gets as many writes, so that all are equally warm and full. */
async function costOfWrites(shards: number, writes: number): Promise<void> {
  const { portOf, reach } = await startShards(Math.max(1, shards));
  const whole = [{ first: 0, last: 16_383, shard: 0 }];
  const claims = shards === 0 ? whole : (await reach(shards)).claims;
  const keys = keysOf(writes * Math.max(1, shards));
  const slots = keys.map((key) => slotOf(Buffer.from(key)));
  const cpu = cpuSeconds();
  for (const { first, last, shard } of claims) {
    const own = keys.filter((_, i) => first <= (slots[i] as number) && (slots[i] as number) <= last);
    await write(portOf(shard), own);
  }
  console.log(`| ${shards || "not set"} | ${((1e6 * (cpuSeconds() - cpu)) / keys.length).toFixed(1)} |`);
}

try {
  const keys = keysOf(Number(options.keys));
  const hasValkey = /v=(9|\d\d)\./.test(String(spawnSync(VALKEY, ["--version"]).stdout));
  if (keys.length > 0) {
    console.log(`| half of ${keys.length} keys of 100 bytes move | seconds | CPU seconds |\n|---|---|---|`);
    await moveInKvstore(keys).finally(stopAll);
    if (hasValkey) await moveInValkey(keys).finally(stopAll);
    else console.log("| Valkey 9 was not found | | |");
  }
  if (Number(options.handovers) > 0) await pauses(Number(options.handovers)).finally(stopAll);
  if (Number(options.writes) > 0) {
    console.log("\n| SHARDS | µs of CPU time for a SET |\n|---|---|");
    for (const shards of [0, 1, 4]) await costOfWrites(shards, Number(options.writes)).finally(stopAll);
  }
} finally {
  await stopAll();
  rmSync(dir, { recursive: true, force: true });
}
process.exit(0);
