/**
 * Compares kvstore with the peers that put each write on disk: Kvrocks, and Valkey with `WAITAOF`.
 *
 *     npm run bench -- kvstore-disk [--rounds 3] [--only '16 KiB'] [--without Valkey] [--kib 16]
 *
 * `KVROCKS=` and `VALKEY=` name the servers, if they are not on the PATH. `BASELINE=FOLDER` adds the kvstore of another
 * checkout. `--only` selects the workloads whose names match; a GET needs the SET before it. `--kib` is the size of
 * the large values. Their number follows from it, so that the data has the same size.
 */
import { pluck } from "./harness/measure.ts";
import { MEMORY_NOTE, memoryRow } from "./harness/memory.ts";
import { isChosen } from "./harness/only.ts";
import { parseOptions } from "./harness/options.ts";
import { benchmark, fixed, type Row, table } from "./harness/report.ts";
import { COSTS_NOTE, compare, comparisonTable } from "./kvstore/compare.ts";
import { command, type Exchange, keyOf, OK, runLoad } from "./kvstore/load.ts";
import {
  kvrocksVersion,
  type System,
  startBaseline,
  startKvrocks,
  startKvstore,
  startValkey,
  valkeyVersion,
} from "./kvstore/systems.ts";
import { type Workload, workload } from "./kvstore/workloads.ts";

const { rounds, only, without, kib } = parseOptions({ rounds: 3, only: "", without: "", kib: 16 });

const scaled = (count: number): number => Math.ceil((count * 16) / kib);
const LARGE = `${kib} KiB, ${fixed(scaled(5000))} keys`;

const WORKLOADS = [
  workload("SET of 3 bytes", 20_000, "-t set"),
  workload("GET of 3 bytes", 30_000, "-t get"),
  workload("HSET", 12_000, "hset hash field:__rand_int__ value"),
  workload("ZADD", 10_000, "zadd scores __rand_int__ member:__rand_int__"),
  workload("SET of 1 KiB", 12_000, "-t set -d 1024"),
  workload(`SET of ${LARGE}`, scaled(4000), `-t set -d ${kib * 1024} -r ${scaled(5000)}`),
  workload(`GET of ${LARGE}`, scaled(15_000), `-t get -r ${scaled(5000)}`),
];

const WAITED_WRITES = 12_000;
const WAITAOF: Exchange = [command("WAITAOF", "1", "2", "0"), "*2\r\n:1\r\n:2\r\n"];

/** kvstore needs no `WAITAOF`: it answers SET once all three disks have it. */
const waitedWrites = (when: string): Workload => ({
  name: `SET on three disks, ${when}`,
  operations: WAITED_WRITES,
  run: ({ name, port }) => {
    const [barrier, reply] = name === "Valkey" ? WAITAOF : ["", ""];
    let left = WAITED_WRITES;
    return runLoad(port, 50, () =>
      left-- > 0
        ? [command("SET", keyOf(Math.floor(Math.random() * 100_000)), "xxx") + barrier, OK + reply]
        : undefined,
    );
  },
});

const measure = async (systems: readonly System[], work: Workload, count: number, warmUp: number): Promise<Row[]> =>
  isChosen(work.name, only) ? compare(systems, work, { rounds: count, warmUp }) : [];

await benchmark(async () => {
  const ours = [await startKvstore("sync"), ...(await startBaseline())];
  const [kvrocks, valkey] = [await startKvrocks(), await startValkey()];
  const systems = [kvrocks, ...[...ours, valkey].filter(({ name }) => name !== without)];
  const idle = memoryRow("idle", pluck(systems, "pids"));
  const cold = await measure([valkey, ...ours], waitedWrites("just after the start"), 1, 0);
  const rows: Row[] = [];
  for (const work of WORKLOADS) rows.push(...(await measure(systems, work, rounds, 1)));
  const warm = await measure([valkey, ...ours], waitedWrites("warm"), rounds, 1);
  return [
    "Each system has a primary and two replicas, which share the processors with 50 clients. A client has one command under way, on one of 100,000 random keys or members.",
    `${kvrocksVersion()} runs with \`rocksdb.write_options.sync yes\`, and ${valkeyVersion()} with \`appendfsync always\`. They answer when one disk has a write. kvstore answers when three have it, and encrypts what it sends to its replicas.`,
    COSTS_NOTE,
    comparisonTable("Kvrocks", rows),
    "## When Valkey waits for three disks too",
    "Valkey gets SET and `WAITAOF 1 2 0` in one write, and every reply is checked. Just after the start, V8 has not compiled kvstore's code yet. The ratio also depends on how fast the disk is beside the processors.",
    comparisonTable("Valkey", [...cold, ...warm]),
    "## Memory",
    MEMORY_NOTE,
    table(["MiB of a member", ...pluck(systems, "name")], [idle, memoryRow("after the loads", pluck(systems, "pids"))]),
  ];
});
