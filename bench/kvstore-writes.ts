/**
 * What it costs one member of kvstore to keep its files: the bytes that it writes under a light load, and how the CPU
 * time to load a key grows with the data.
 *
 *     npm run bench -- kvstore-writes [--only light|bulk] [--seconds 20] [--bytes 1000] [--keys 1000000]
 *
 * `BASELINE=FOLDER` adds the kvstore of another checkout. Disk traffic is the machine's, so nothing else may write.
 */
import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@coracle/testing";
import { Client } from "../systems/kvstore/dist/index.js";
import { withCleanup } from "./harness/cleanup.ts";
import { alternate, timed } from "./harness/measure.ts";
import { isChosen } from "./harness/only.ts";
import { parseOptions } from "./harness/options.ts";
import { cpuSeconds, diskBytes } from "./harness/processes.ts";
import { benchmark, fixed, type Row, table } from "./harness/report.ts";
import { settle } from "./kvstore/compare.ts";
import { command } from "./kvstore/load.ts";
import { HOST, type System, startBaseline, startKvstore } from "./kvstore/systems.ts";
import { workload } from "./kvstore/workloads.ts";
import { callRedis } from "./parts/redis.ts";

const { only, seconds, bytes, keys } = parseOptions({ only: "", seconds: 20, bytes: 1000, keys: 1_000_000 });

const COMMANDS_PER_SECOND = 100;
const NAMES = 10_000;
const VALUE = "x".repeat(bytes);
const BULK_STEPS = 5;

const startSystems = async (): Promise<System[]> => [await startKvstore("sync", 1), ...(await startBaseline(1))];

const session = (n: number): string[] => ["SET", `session:${n}`, VALUE, "EX", `${300 + randomInt(300)}`];
const OTHER_WRITES = [
  (n: number) => ["INCR", `counter:${n}`],
  (n: number) => ["HSET", `user:${n}`, "seen", `${Date.now()}`],
  (n: number) => ["ZADD", "ranking", `${randomInt(1e6)}`, `user:${n}`],
  (n: number) => ["XADD", "events", "MAXLEN", "1000", "*", "user", `${n}`],
];
const WRITES = [...Array.from({ length: 6 }, () => session), ...OTHER_WRITES];

async function lightLoad(system: System): Promise<Row> {
  const client = await Client.open({ host: HOST, port: system.port, timeoutMs: 60_000 });
  for (const write of new Set(WRITES)) await client.callAll(Array.from({ length: NAMES }, (_, n) => write(n)));
  await sleep(1000);
  await settle(system);
  execFileSync("sync");
  const [before, startedAt] = [diskBytes("out"), performance.now()];
  let sent = 0;
  for (let i = 0; i < seconds * COMMANDS_PER_SECOND; i++) {
    const waitMs = startedAt + (1000 * i) / COMMANDS_PER_SECOND - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    const write = i % 2 === 0 ? WRITES[(i / 2) % WRITES.length]?.(randomInt(NAMES)) : undefined;
    if (write) sent += command(...write).length;
    await client.callAll([write ?? ["GET", `session:${randomInt(NAMES)}`]]);
  }
  await client[Symbol.asyncDispose]();
  await sleep(1000);
  await settle(system);
  const written = diskBytes("out") - before;
  return [system.name, fixed(sent / seconds), fixed(written / seconds), fixed(written / sent, 1)];
}

async function light(): Promise<string[]> {
  const rows = await alternate(await startSystems(), { rounds: 1, warmUp: 0 }, lightLoad);
  return [
    `${COMMANDS_PER_SECOND} commands a second, one at a time, on ${fixed(NAMES)} random names: 50 GETs, 30 SETs of ${bytes} bytes with a TTL, and five each of INCR, HSET, ZADD and XADD.`,
    table(["system", "bytes of writes sent a second", "bytes written a second", "for each byte"], rows.flat()),
  ];
}

const isAsleep = (pid: number): boolean =>
  readdirSync(`/proc/${pid}/task`).every((thread) => readFileSync(`/proc/${thread}/stat`, "utf8").includes(") S "));

/** A writer that waits for the disk or a core uses no CPU time. And its last transaction begins after a delay. */
async function untilWritten({ pids }: System): Promise<void> {
  for (let transactions = 0; transactions < 2; transactions++) {
    await sleep(600);
    await eventually(async () => pids.every(isAsleep), Boolean, 120_000);
  }
}

async function bulk(): Promise<string[]> {
  const systems = await startSystems();
  const { operations, run } = workload("", keys / BULK_STEPS, "-t set -d 100 -r 2000000000 -c 16 -P 200");
  const micros = await alternate(systems, { rounds: BULK_STEPS + 1 }, async (system, round) => {
    const load = async (): Promise<void> => {
      await run(system);
      if (round === 0) await callRedis(system.port, "FLUSHALL");
      await untilWritten(system);
    };
    return (1e6 * (await timed(load, () => cpuSeconds(system.pids))).cpuSeconds) / operations;
  });
  return [
    `CPU microseconds for each of ${fixed(operations)} new, random keys of 100 bytes, by the keys that were there before. V8 has compiled the code in a round before the first.`,
    table(
      ["system", ...micros[0]!.map((_, step) => fixed(step * operations)), "the last to the first"],
      micros.map((each, i) => [
        systems[i]!.name,
        ...each.map((one) => fixed(one, 1)),
        fixed(each.at(-1)! / each[0]!, 2),
      ]),
    ),
  ];
}

await benchmark(async () => [
  ...(isChosen("light", only) ? await withCleanup(light) : []),
  ...(isChosen("bulk", only) ? await withCleanup(bulk) : []),
]);
