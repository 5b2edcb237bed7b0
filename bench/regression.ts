/**
 * Measures this checkout beside another, such as the last release: CPU time of a write, of idle members that scrub their
 * data, and the time of a failover. Run: BASELINE=FOLDER npm run bench -- regression [--rounds 7] [--only kvstore]
 */
import { execFileSync } from "node:child_process";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, root } from "@coracle/testing";
import { fromHex } from "../packages/evm/dist/index.js";
import type { ProcessGroup } from "../systems/kvstore/dist/testing/process-group.js";
import { KINDS, makeChain } from "./blockchain/fixture.ts";
import { type BitcoinNode, startOurNode } from "./blockchain/ours.ts";
import { mine, receiptOf, sign } from "./evm/load.ts";
import { startOurs } from "./evm/server.ts";
import { tempDir, withCleanup } from "./harness/cleanup.ts";
import { alternate, ratios, timed } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { cpuSeconds } from "./harness/processes.ts";
import { benchmark, fixed, type Row, spread, table } from "./harness/report.ts";
import { HOST, settledPrimary, startKvstore } from "./kvstore/systems.ts";
import { callRedis, redisBenchmark } from "./parts/redis.ts";
import { timeFailover } from "./whitewater/failover.ts";
import { fill } from "./whitewater/load.ts";
import { startWhitewater } from "./whitewater/servers.ts";

const { rounds, only } = parseOptions({ rounds: 7, only: "" });
if (!process.env.BASELINE) throw new RangeError("Name the folder of the other checkout in BASELINE.");
const baseline = resolve(process.env.BASELINE);
const WARM_UP = 2;
/** Rows that are written behind, and garbage, are left out of the idle time. */
const SETTLE_MS = 10_000;
const IDLE_MS = 30_000;

type Pair<T> = readonly [T, T];
const startBoth = async <T>(start: (checkout: string) => Promise<T>): Promise<Pair<T>> => [
  await start(baseline),
  await start(root),
];
const groupOf = async (checkout: string, system: string) =>
  (await import(join(checkout, "systems", system, "dist/testing/process-group.js"))).ProcessGroup;

async function compare<T>(
  name: string,
  pair: Pair<T>,
  measure: (system: T, round: number) => Promise<number>,
  warmUp = WARM_UP,
): Promise<Row> {
  const [before, now] = await alternate(pair, { rounds, warmUp }, measure);
  const row = [name, spread(before, 1), spread(now, 1), spread(ratios(now, before), 2)];
  console.error(row.join(" | "));
  return row;
}

const microsEach = async (count: number, readCpu: () => number, work: () => Promise<unknown>): Promise<number> =>
  (1e6 * (await timed(work, readCpu)).cpuSeconds) / count;

async function idle(system: string, pids: readonly (readonly number[])[]): Promise<Row> {
  await sleep(SETTLE_MS);
  const percentOf = async (members: readonly number[]) => {
    const timing = await timed(
      () => sleep(IDLE_MS),
      () => cpuSeconds(members),
    );
    return fixed((100 * timing.cpuSeconds) / timing.seconds / members.length, 1);
  };
  return [
    `${system}: idle with that data, % of a core for each member`,
    ...(await Promise.all(pids.map(percentOf))),
    "",
  ];
}

const REDIS_LOADS = [
  ["SET, 50 clients", 60_000, "-c 50 -t set"],
  ["SET, 50 clients, pipeline of 16", 200_000, "-c 50 -P 16 -t set"],
  ["SET, one client", 2000, "-c 1 -t set"],
  ["HSET, 50 clients", 40_000, "-c 50 -t hset"],
  ["ZADD, 50 clients", 30_000, "-c 50 -t zadd"],
] as const;

async function* kvstore(): AsyncIterable<Row> {
  const pair = await startBoth(async (checkout) => startKvstore("sync", 3, await groupOf(checkout, "kvstore")));
  for (const [name, count, flags] of REDIS_LOADS)
    yield compare(`kvstore: ${name}, µs`, pair, ({ port, pids }) =>
      microsEach(
        count,
        () => cpuSeconds(pids),
        () => redisBenchmark(HOST, port, `-n ${count} -r 1000000 ${flags}`.split(" ")),
      ),
    );
  yield idle(
    "kvstore",
    pair.map(({ pids }) => pids),
  );
  yield compare("kvstore: primary killed, ms until a write", pair, ({ group }) => killPrimary(group), 0);
}

async function killPrimary(group: ProcessGroup): Promise<number> {
  const primary = await settledPrimary(group);
  await primary.kill("SIGKILL");
  const write = async () => callRedis((await group.holder())?.port ?? 0, "INCR", "probe");
  const { seconds } = await timed(() => eventually(write, (reply) => typeof reply === "number"));
  await group.start(primary.id);
  await settledPrimary(group);
  return 1000 * seconds;
}

async function* whitewater(): AsyncIterable<Row> {
  const pair = await startBoth(async (checkout) => startWhitewater(await groupOf(checkout, "whitewater")));
  for (const [clients, count] of [
    [100, 15_000],
    [3, 2000],
  ] as const)
    yield compare(`whitewater: put of 1 KiB, ${clients} clients, µs`, pair, ({ ports, pids }, round) =>
      microsEach(
        count,
        () => cpuSeconds(pids()),
        () => fill(ports, clients, count, (n) => `bench/${round}/${n}`),
      ),
    );
  yield idle(
    "whitewater",
    pair.map(({ pids }) => pids()),
  );
  yield compare("whitewater: leader killed, ms until a write", pair, timeFailover, 0);
}

async function* evm(): AsyncIterable<Row> {
  const [blocks, perBlock] = [5, 1400];
  const pay = (_: unknown, index: number) =>
    sign(index, { to: fromHex(`0x${String(index).padStart(40, "a")}`), value: 1n, gasLimit: 21_000n });
  const all = Array.from({ length: blocks * (WARM_UP + rounds) }, () => Array.from({ length: perBlock }, pay));
  yield compare("Ethereum engine of mezo and mojave: payment, µs", await startBoth(startOurs), (server, round) =>
    microsEach(blocks * perBlock, server.cpuSeconds, async () => {
      for (const raw of all.slice(round * blocks, (round + 1) * blocks))
        await receiptOf(server, await mine(server, raw));
    }),
  );
}

async function submit(node: BitcoinNode, blocks: readonly Buffer[]): Promise<void> {
  for (const block of blocks) {
    const refusal = await node.rpc("submitblock", block.toString("hex"));
    if (refusal !== null) throw new TypeError(`a valid block was refused: ${refusal}`);
  }
}

async function* blockchain(): AsyncIterable<Row> {
  const [blocks, payments] = [6, 400];
  const count = blocks * (WARM_UP + rounds);
  const chain = makeChain({ blocks: count, payments, kinds: KINDS });
  const measured = chain.blocks.slice(-count);
  const pair = await startBoth((checkout) => startOurNode(tempDir(), {}, checkout));
  for (const node of pair) await submit(node, chain.blocks.slice(0, -count));
  yield compare("blockchain: payment in a block, µs", pair, (node, round) =>
    microsEach(
      blocks * payments,
      () => cpuSeconds([node.pid]),
      () => submit(node, measured.slice(round * blocks, (round + 1) * blocks)),
    ),
  );
  yield idle(
    "blockchain",
    pair.map(({ pid }) => [pid]),
  );
}

await benchmark(async () => {
  const rows: Row[] = [];
  for (const part of [kvstore, whitewater, evm, blockchain].filter(({ name }) => name.includes(only)))
    await withCleanup(async () => {
      for await (const row of part()) rows.push(row);
    });
  const commit = String(execFileSync("git", ["-C", baseline, "rev-parse", "--short=8", "HEAD"])).trim();
  return [
    table(["what", commit, "this checkout", "ratio"], rows),
    "Microseconds are the CPU time of all members for one write, scrubbing included. The stores have three members.",
  ];
});
