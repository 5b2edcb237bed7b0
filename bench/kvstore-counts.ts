/**
 * What a pipeline costs three members of kvstore beside three of Valkey, in figures that a busy machine hardly moves.
 *
 *     npm run bench -- kvstore-counts [--only REGEX] [--rounds 5] [--warmup 10]
 *
 * One connection sends a fixed pipeline and waits for it, so no batch depends on other clients. The warm-up is a number
 * of rounds, not a time. `VALKEY=` names that server, and `BASELINE=` adds another checkout.
 */
import { strict as assert } from "node:assert";
import { Client } from "../systems/kvstore/dist/client/client.js";
import { alternate, median, pluck, ratios } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { threadCpuMicros, threadIoCalls } from "./harness/processes.ts";
import { benchmark, fixed, type Row, spread, table } from "./harness/report.ts";
import { commitsOf, HOST, type System, startAllIn, valkeyVersion } from "./kvstore/systems.ts";

const options = parseOptions({ only: "", rounds: 5, warmup: 10 });
const REQUESTS = 50;
const KEYS = Array.from({ length: 5000 }, (_, n) => `key:${n}`);
const LIMITER = "local n = redis.call('INCR', KEYS[1]) redis.call('PEXPIRE', KEYS[1], 9000000) return n";

interface Workload {
  readonly name: string;
  /** How often a round runs it. */
  readonly repeats: number;
  run(client: Client, repeat: number): Promise<unknown>;
}

const COMMANDS = {
  SET: (key: string) => ["SET", key, "xxx"],
  GET: (key: string) => ["GET", key],
  EVAL: (key: string) => ["EVAL", LIMITER, "1", `count:${key}`],
  "SCAN 0 COUNT 100": () => ["SCAN", "0", "COUNT", "100"],
  PUBLISH: (key: string) => ["PUBLISH", "channel", key],
};

const pipeline = (repeats: number, ...names: (keyof typeof COMMANDS)[]): Workload => ({
  name: `${REQUESTS} × ${names.join(", ")}`,
  repeats,
  run(client, repeat) {
    const keys = KEYS.slice(repeat * REQUESTS, (repeat + 1) * REQUESTS);
    return client.callAll(keys.flatMap((key) => names.map((name) => COMMANDS[name](key))));
  },
});

const scan = (repeats: number, count: number): Workload => ({
  name: `SCAN of ${fixed(KEYS.length)} keys, COUNT ${count}`,
  repeats,
  async run(client) {
    const found = new Set<string>();
    let cursor = "0";
    do {
      const [next, keys] = (await client.call("SCAN", cursor, "COUNT", String(count))) as [Buffer, Buffer[]];
      for (const key of keys) found.add(String(key));
      cursor = String(next);
    } while (cursor !== "0");
    assert.equal(found.size, KEYS.length);
  },
});

/** The scripts come last, since they add keys. */
const WORKLOADS: readonly Workload[] = [
  pipeline(40, "SET"),
  pipeline(40, "GET"),
  pipeline(4, "SCAN 0 COUNT 100"),
  scan(1, 10),
  scan(4, 1000),
  pipeline(10, "SET", "GET"),
  pipeline(4, "SET", "PUBLISH"),
  pipeline(10, "EVAL"),
  pipeline(4, "EVAL", "GET", "SET"),
];

const connectTo = ({ port }: System) => Client.open({ host: HOST, port, timeoutMs: 60_000 });

async function runRound(system: System, { repeats, run }: Workload) {
  const [primary = 0, replica = 0] = system.pids;
  const usage = () => ({
    calls: threadIoCalls(primary, primary),
    micros: threadCpuMicros(primary, primary),
    replicaMicros: threadCpuMicros(replica, replica),
  });
  await using client = await connectTo(system);
  const commitsBefore = await commitsOf(system);
  await client.call("PING");
  const before = usage();
  for (let repeat = 0; repeat < repeats; repeat++) await run(client, repeat);
  const after = usage();
  return {
    commits: ((await commitsOf(system)) - commitsBefore) / repeats,
    calls: (after.calls - before.calls) / repeats,
    micros: (after.micros - before.micros) / repeats,
    replicaMicros: (after.replicaMicros - before.replicaMicros) / repeats,
  };
}

async function rowsOf(systems: readonly System[], workload: Workload): Promise<Row[]> {
  const rounds = { rounds: options.rounds, warmUp: options.warmup };
  const results = await alternate(systems, rounds, (system) => runRound(system, workload));
  return results.map((each, i) => [
    workload.name,
    systems[i]!.name,
    i === 0 ? "" : fixed(median(pluck(each, "commits")), 1),
    ...(["calls", "micros", "replicaMicros"] as const).map((figure) => fixed(median(pluck(each, figure)))),
    i === 0 ? "1" : spread(ratios(pluck(each, "micros"), pluck(results[0]!, "micros")), 1),
  ]);
}

await benchmark(async () => {
  const systems = await startAllIn();
  for (const system of systems) {
    await using client = await connectTo(system);
    await client.callAll(KEYS.map(COMMANDS.SET));
  }
  const rows: Row[] = [];
  for (const workload of WORKLOADS.filter(({ name }) => new RegExp(options.only).test(name)))
    rows.push(...(await rowsOf(systems, workload)));
  return [
    `Each system has a primary and two replicas. ${valkeyVersion()} runs with \`appendfsync always\`, and does not wait for its replicas.`,
    "Figures are for a whole pipeline or scan. System calls are reads and writes. They and the CPU time are those of the thread that serves clients, without V8's compilers and the thread that writes to LMDB.",
    table(["work", "system", "commits", "system calls", "CPU µs", "on a replica", "CPU time to Valkey"], rows),
  ];
});
