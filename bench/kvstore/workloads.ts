/** The work that each system does in a round. Unless a name says otherwise, there are 50 clients. */
import { type Throughput, throughput, timed } from "../harness/measure.ts";
import { hasBullMq, runJobs } from "../parts/bullmq.ts";
import { redisBenchmark } from "../parts/redis.ts";
import { HOST, type System } from "./systems.ts";

/** Has `count` if the round may end before all of its operations. */
type Result = Omit<Throughput, "count"> & { readonly count?: number };

export interface Workload {
  readonly name: string;
  readonly operations: number;
  /** The systems that take part beside Valkey and kvstore in sync mode. */
  readonly also?: readonly System["name"][];
  run(system: System): Promise<Result>;
}

const CLIENTS = 50;
const KEYS = 100_000;
const JOBS = 2000;

async function jobs({ port }: System): Promise<Result> {
  const { result, seconds } = await timed(() => runJobs(port, JOBS));
  return throughput(result, seconds);
}

/** `flags` are those of redis-benchmark, and override the defaults. `words` follow them. */
export const workload = (name: string, operations: number, flags: string, ...words: string[]): Workload => ({
  name,
  operations,
  run: ({ port }) =>
    redisBenchmark(HOST, port, [...`-n ${operations} -c ${CLIENTS} -r ${KEYS} ${flags}`.split(" "), ...words]),
});

/** Strings of 3 bytes, a hash and a sorted set, each with up to 100,000 random names. */
export const COMMON: readonly Workload[] = [
  { ...workload("SET, 50 clients", 30_000, "-t set"), also: ["kvstore async", "bare group"] },
  { ...workload("SET, pipeline of 16", 150_000, "-t set -P 16"), also: ["kvstore async", "bare group"] },
  { ...workload("SET, 2 clients", 2000, "-t set -c 2"), also: ["bare group"] },
  { ...workload("GET, 50 clients", 80_000, "-t get"), also: ["bare Node.js"] },
  { ...workload("GET, pipeline of 16", 500_000, "-t get -P 16"), also: ["bare Node.js"] },
  { ...workload("GET, 2 clients", 25_000, "-t get -c 2"), also: ["bare Node.js"] },
  workload("HSET", 80_000, "hset hash field:__rand_int__ value"),
  workload("ZADD", 60_000, "zadd scores __rand_int__ member:__rand_int__"),
  workload("EVAL of one INCR", 20_000, "eval", "return redis.call('incr', KEYS[1])", "1", "counter:__rand_int__"),
  ...(hasBullMq() ? [{ name: "job of BullMQ, added and processed", operations: JOBS, run: jobs }] : []),
];

/** More keys than kvstore caches, and the other types. */
export const MORE_DATA: readonly Workload[] = [
  workload("SET of 500,000 keys, pipeline of 16", 200_000, "-t set -P 16 -r 500000"),
  workload("GET of 500,000 keys, 50 clients", 50_000, "-t get -r 500000"),
  workload("GET of 500,000 keys, pipeline of 16", 300_000, "-t get -P 16 -r 500000"),
  workload("SADD, pipeline of 4", 100_000, "-P 4 sadd set member:__rand_int__"),
  workload("RPUSH, pipeline of 4", 100_000, "-P 4 rpush list item"),
  workload("LPOP, pipeline of 4", 100_000, "-P 4 lpop list"),
  workload("XADD, pipeline of 4", 80_000, "-P 4 xadd stream MAXLEN ~ 10000 * field value"),
  workload("HGET, pipeline of 4", 80_000, "-P 4 hget hash field:__rand_int__"),
  workload("ZRANGE of 10 in the midst, pipeline of 4", 50_000, "-P 4 zrange scores 10000 10009"),
];

export const LARGE_VALUES: readonly Workload[] = [
  workload("SET of 16 KiB, 5,000 keys", 3000, "-t set -d 16384 -r 5000"),
  workload("GET of 16 KiB, 5,000 keys", 20_000, "-t get -r 5000"),
];
