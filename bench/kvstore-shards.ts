/**
 * What kvstore's shards cost: the time to move half of the slots, beside Valkey 9; how long a handover pauses writes; and
 * the CPU time of a write without shards, with one and with four. Each shard is one process here, without replicas, and
 * so is each node of Valkey, with `appendfsync always`.
 *
 *     npm run bench -- kvstore-shards [--keys 2000000] [--writes 200000] [--handovers 8] [--rounds 3]
 *
 * `VALKEY=` names Valkey's server, if it is not on the PATH.
 */

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort, until } from "@coracle/testing";
import { Client } from "../systems/kvstore/dist/index.js";
import { slotOf } from "../systems/kvstore/dist/shards/slot.js";
import { defer, tempDir, withCleanup } from "./harness/cleanup.ts";
import { alternate, pluck, type Timing, timed } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { askProcess, cpuSeconds, findProgram, forkProcess, nextMessage, stopProcess } from "./harness/processes.ts";
import { benchmark, fixed, type Row, spread, table } from "./harness/report.ts";
import type { Report, Setup } from "./parts/kvstore-shard.js";
import { DURABLE, startRedis } from "./parts/redis.ts";

const options = parseOptions({ keys: 2_000_000, writes: 200_000, handovers: 8, rounds: 3 });
const HOST = "127.0.0.1";
const VALKEY = findProgram("valkey-server", "VALKEY");
/** Each round starts new processes, so a warm-up would be of no use. */
const ROUNDS = { rounds: options.rounds, warmUp: 0 };
const VALUE = "v".repeat(100);
const PIPELINE = 1000;
const TIMEOUT_MS = 200_000;
const POLL_MS = 50;
const connect = (port: number): Promise<Client> => Client.open({ host: HOST, port, timeoutMs: TIMEOUT_MS });
const keysOf = (count: number): string[] => Array.from({ length: count }, (_, i) => `key:${i}`);

/** Unlike the tests' `poll`, it does not back off: that would add up to a second to the times. */
async function poll<T>(ask: () => Promise<T>, isWanted: (answer: T) => boolean): Promise<T> {
  for (const deadline = performance.now() + TIMEOUT_MS; performance.now() < deadline;) {
    const answer = await sleep(POLL_MS).then(ask);
    if (isWanted(answer)) return answer;
  }
  throw new RangeError(`The slots did not move within ${TIMEOUT_MS / 1000} s.`);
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
  const folder = tempDir();
  const members = ports.map((_, shard) => {
    const setup: Setup = { shard, ports, dir: join(folder, String(shard)) };
    return forkProcess(new URL("./parts/kvstore-shard.js", import.meta.url), [JSON.stringify(setup)]);
  });
  // A clean stop would first write all changes to the data file.
  defer(() => Promise.all(members.map((member) => stopProcess(member, "SIGKILL"))));
  await Promise.all(members.map(nextMessage));
  const tell = async (wanted: number): Promise<Report> =>
    (await Promise.all(members.map((member) => askProcess<Report>(member, wanted))))[0] as Report;
  const reach = (wanted: number, isThere = ({ progress }: Report) => progress.isBalanced): Promise<Report> =>
    poll(() => tell(wanted), isThere);
  return {
    portOf: (shard: number): number => ports[shard]?.[0] ?? 0,
    reach,
    readCpu: () => cpuSeconds(members.map(({ pid = 0 }) => pid)),
  };
}

function checkMoved(arrived: unknown, keys: readonly string[]): void {
  const expected = keys.filter((key) => slotOf(Buffer.from(key)) >= 8192).length;
  if (arrived !== expected) throw new RangeError(`The target has ${arrived} keys instead of ${expected}.`);
}

/** The time of each step of a move, by its name. */
type Steps = Record<string, Timing>;

async function moveInKvstore(keys: readonly string[]): Promise<Steps> {
  const { portOf, reach, readCpu } = await startShards(2);
  await fill(portOf(0), keys);
  await reach(1);
  // A long read waits until all changes are in the data file.
  await using client = await connect(portOf(0));
  await client.call("KEYS", "none*");
  const moved = await timed(() => reach(2, ({ progress }) => progress.shards[1]?.slots === 8192), readCpu);
  const removed = await timed(() => reach(2), readCpu);
  const frozen = { seconds: Math.max(...removed.result.progress.pausesMs) / 1000, cpuSeconds: Number.NaN };
  await using target = await connect(portOf(1));
  checkMoved(await target.call("DBSIZE"), keys);
  return {
    "kvstore, until the target serves": moved,
    "kvstore, then until the source has removed them": removed,
    "kvstore, of the first: from freeze to accept": frozen,
  };
}

async function moveInValkey(keys: readonly string[]): Promise<Steps> {
  const start = async () => {
    const busPort = await freePort();
    const settings = {
      ...DURABLE,
      "auto-aof-rewrite-percentage": 0,
      "cluster-enabled": "yes",
      "cluster-port": busPort,
    };
    const { port, pid } = await startRedis(settings, VALKEY);
    const client = await connect(port);
    return { port, busPort, pid, client, id: String(await client.call("CLUSTER", "MYID")) };
  };
  const [source, target] = [await start(), await start()];
  await source.client.call("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
  await source.client.call("CLUSTER", "MEET", HOST, `${target.port}`, `${target.busPort}`);
  for (const { client } of [source, target])
    await until(async () =>
      /cluster_state:ok.*cluster_known_nodes:2/s.test(String(await client.call("CLUSTER", "INFO"))),
    );
  await write(source.port, keys);
  const hasMoved = async () => /myself.* 8192-16383/.test(String(await target.client.call("CLUSTER", "NODES")));
  const move = async (): Promise<void> => {
    await source.client.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "8192", "16383", "NODE", target.id);
    await poll(hasMoved, Boolean);
  };
  const moved = await timed(move, () => cpuSeconds([source.pid, target.pid]));
  checkMoved(await target.client.call("DBSIZE"), keys);
  return { "Valkey, until the target serves": moved };
}

async function moves(keys: readonly string[]): Promise<string> {
  const hasValkey = VALKEY && /v=(9|\d\d)\./.test(String(spawnSync(VALKEY, ["--version"]).stdout));
  const contenders = hasValkey ? [moveInKvstore, moveInValkey] : [moveInKvstore];
  const results = await alternate(contenders, ROUNDS, (move) => withCleanup(() => move(keys)));
  const rows = results.flatMap((rounds) =>
    Object.entries(rounds[0] ?? {}).map(([step, first]): Row => {
      const timings = pluck(rounds, step);
      const cpu = Number.isNaN(first.cpuSeconds) ? "" : spread(pluck(timings, "cpuSeconds"), 2);
      return [step, spread(pluck(timings, "seconds"), 2), cpu];
    }),
  );
  if (!hasValkey) rows.push(["Valkey 9 was not found", "", ""]);
  return table([`half of ${fixed(keys.length)} keys of 100 bytes move`, "seconds", "CPU seconds"], rows);
}

/** Moves the slots there and back, while a client writes to one of them. */
async function pauses(handovers: number): Promise<string> {
  const { portOf, reach } = await startShards(2);
  await reach(1);
  await write(portOf(0), keysOf(20_000));
  const clients = [await connect(portOf(0)), await connect(portOf(1))];
  let [isOver, longestMs] = [false, 0];
  const writing = (async () => {
    for (let [shard, last] = [0, performance.now()]; !isOver;) {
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
  const rows = [
    ["from freeze to accept", spread(pausesMs)],
    ["the longest gap between a client's writes", spread(gaps)],
  ];
  return table([`in ${handovers} handovers`, "ms"], rows);
}

/** Each shard gets as many writes, so that all are equally warm and full. */
async function costOfWrites(shards: number, writes: number): Promise<number> {
  const { portOf, reach, readCpu } = await startShards(Math.max(1, shards));
  const whole = [{ first: 0, last: 16_383, shard: 0 }];
  const claims = shards === 0 ? whole : (await reach(shards)).claims;
  const keys = keysOf(writes * Math.max(1, shards));
  const slots = keys.map((key) => slotOf(Buffer.from(key)));
  const cpu = readCpu();
  for (const { first, last, shard } of claims) {
    const own = keys.filter((_, i) => first <= (slots[i] as number) && (slots[i] as number) <= last);
    await write(portOf(shard), own);
  }
  return (1e6 * (readCpu() - cpu)) / keys.length;
}

await benchmark(async () => {
  const page = [
    "Each shard is one process without replicas, and so is each node of Valkey, with `appendfsync always`.",
  ];
  if (options.keys > 0) page.push(await moves(keysOf(options.keys)));
  if (options.handovers > 0) page.push(await withCleanup(() => pauses(options.handovers)));
  if (options.writes === 0) return page;
  const counts = [0, 1, 4];
  const costs = await alternate(counts, ROUNDS, (shards) => withCleanup(() => costOfWrites(shards, options.writes)));
  const rows = counts.map((shards, i) => [shards || "not set", spread(costs[i] ?? [], 1)]);
  return [...page, table(["SHARDS", "µs of CPU time for a SET"], rows)];
});
