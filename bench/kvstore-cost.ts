/**
 * Measures how much CPU time one operation costs a kvstore member, which other load on the machine hardly affects. For
 * each row, a new single member in async mode answers redis-benchmark. Run:
 *
 *     npm run bench -- kvstore-cost [--only 'ZADD'] [--rounds 3] [--operations 40000]
 *         [--members 10,1000000] [--profile FOLDER]
 *
 * The second table changes collections that already have the given numbers of members, and shows how much disk space
 * one member takes. `--members ''` leaves this table out. `--profile` writes a CPU profile of each kvstore process to
 * the folder.
 */

import { execFileSync } from "node:child_process";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type MemberProcess, ProcessGroup } from "../systems/kvstore/dist/testing/process-group.js";
import { tempDir, withCleanup } from "./harness/cleanup.ts";
import { alternate, pluck } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { cpuMicros, threadCpuMicros } from "./harness/processes.ts";
import { benchmark, fixed, type Row, table } from "./harness/report.ts";
import { redisBenchmark } from "./parts/redis.ts";

const options = parseOptions({ only: "", rounds: 3, operations: 40_000, members: [10, 1_000_000], profile: "" });
const { operations, rounds } = options;
const HOST = "127.0.0.1";
/** How long kvstore needs to write its changes from memory to the data file. */
const SETTLE_MS = 900;

interface Workload {
  readonly name: string;
  /** Options for redis-benchmark, then the command. */
  readonly words: readonly string[];
  /** A command that is run before the measured one in each round, the same number of times. */
  readonly first?: readonly string[];
}

const ONE = ["-P", "1"];
const FOUR = ["-P", "4", "-r", "50000"];
const MANY = ["-P", "16", "-r", "500000"];

const WORKLOADS: readonly Workload[] = [
  { name: "SET", words: [...ONE, "set", "key", "xxx"] },
  { name: "GET", words: [...ONE, "get", "key"], first: ["set", "key", "xxx"] },
  { name: "SET of 500,000 keys, pipeline of 16", words: [...MANY, "set", "key:__rand_int__", "xxx"] },
  {
    name: "GET of 500,000 keys, pipeline of 16",
    words: [...MANY, "get", "key:__rand_int__"],
    first: ["-P", "16", "-r", "500000", "-n", "500000", "set", "key:__rand_int__", "xxx"],
  },
  { name: "HSET", words: [...FOUR, "hset", "hash", "field:__rand_int__", "value"] },
  { name: "SADD", words: [...FOUR, "sadd", "set", "member:__rand_int__"] },
  { name: "ZADD", words: [...FOUR, "zadd", "scores", "__rand_int__", "member:__rand_int__"] },
  { name: "RPUSH", words: [...FOUR, "rpush", "list", "item"] },
  { name: "LPOP", words: [...FOUR, "lpop", "list"], first: [...FOUR, "rpush", "list", "item"] },
  { name: "XADD", words: [...FOUR, "xadd", "stream", "MAXLEN", "~", "10000", "*", "field", "value"] },
  {
    name: "EVAL of one INCR",
    words: [...FOUR, "eval", "return redis.call('incr', KEYS[1])", "1", "counter:__rand_int__"],
  },
  {
    name: "HGET",
    words: [...FOUR, "hget", "hash", "field:__rand_int__"],
    first: [...FOUR, "hset", "hash", "field:__rand_int__", "value"],
  },
  {
    name: "ZRANGE of 10 in the midst",
    words: [...FOUR, "zrange", "scores", "10000", "10009"],
    first: [...FOUR, "zadd", "scores", "__rand_int__", "member:__rand_int__"],
  },
];

/** Changes to collections of a given size: how to fill them, and the measured command. */
const SIZED: readonly {
  readonly name: string;
  readonly fill: (i: number) => readonly string[];
  readonly words: readonly string[];
}[] = [
  {
    name: "HSET",
    fill: (i) => [`member:${padded(i)}`, "value"],
    words: ["hset", "key", "member:__rand_int__", "other"],
  },
  {
    name: "ZADD",
    fill: (i) => [String(i), `member:${padded(i)}`],
    words: ["zadd", "key", "__rand_int__", "member:__rand_int__"],
  },
  { name: "RPUSH", fill: () => ["item"], words: ["rpush", "key", "item"] },
];

/** Formats a number like redis-benchmark's random numbers. */
const padded = (i: number): string => String(i).padStart(12, "0");

const send = (port: number, words: readonly string[]) =>
  redisBenchmark(HOST, port, ["-c", "50", "-n", String(operations), ...words]);

function withMember<T>(task: (member: MemberProcess, dir: string) => Promise<T>): Promise<T> {
  return withCleanup(async () => {
    const dir = tempDir();
    const nodeFlags = options.profile === "" ? [] : ["--cpu-prof", `--cpu-prof-dir=${options.profile}`];
    await using group = new ProcessGroup({ dir, leaseMs: 15_000, flags: ["--replication-mode", "async"], nodeFlags });
    const member = await group.start("kvstore-0");
    while ((await group.status())?.role !== "primary") await sleep(50);
    const result = await task(member, dir);
    // Stop the member cleanly, because Node writes the profile when the process exits.
    await member.kill("SIGTERM");
    return result;
  });
}

/** Microseconds per operation in the best round: of the thread that serves clients, and of all others. */
async function costOf(member: MemberProcess, { words, first }: Pick<Workload, "words" | "first">): Promise<string[]> {
  const [costs] = await alternate([member], { rounds }, async ({ pid, port }) => {
    if (first) await send(port, first).then(() => sleep(SETTLE_MS));
    const before = { serving: threadCpuMicros(pid, pid), all: cpuMicros(pid) };
    await send(port, words);
    await sleep(SETTLE_MS);
    const serving = threadCpuMicros(pid, pid) - before.serving;
    return { serving, others: cpuMicros(pid) - before.all - serving };
  });
  return [pluck(costs, "serving"), pluck(costs, "others")].map((micros) => fixed(Math.min(...micros) / operations, 1));
}

const BATCH = 1000;

async function fill(
  port: number,
  command: string,
  size: number,
  items: (i: number) => readonly string[],
): Promise<void> {
  const socket = connect({ host: HOST, port });
  for (let first = 0; first < size; first += BATCH) {
    const words = [command, "key"];
    for (let i = first; i < Math.min(size, first + BATCH); i++) words.push(...items(i));
    socket.write(`*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`);
    await new Promise((resolve) => socket.once("data", resolve));
  }
  socket.destroy();
}

const isWanted = ({ name }: { readonly name: string }): boolean => new RegExp(options.only).test(name);

await benchmark(async () => {
  const rows: Row[] = [];
  for (const workload of WORKLOADS.filter(isWanted))
    rows.push([workload.name, ...(await withMember((member) => costOf(member, workload)))]);
  const sizedRows: Row[] = [];
  for (const { name, fill: items, words } of SIZED.filter(isWanted))
    for (const size of options.members)
      await withMember(async (member, dir) => {
        await fill(member.port, words[0] as string, size, items);
        await sleep(SETTLE_MS);
        const disk = Number.parseInt(String(execFileSync("du", ["-sb", join(dir, "kvstore-0", "state")])), 10);
        const cost = await costOf(member, { words: ["-P", "4", "-r", String(size), ...words] });
        sizedRows.push([name, fixed(size), ...cost, size < BATCH ? "" : Math.round(disk / size)]);
      });
  const threads = ["serving thread", "other threads"];
  const sized = table(["changes of a collection", "members", ...threads, "bytes a member on disk"], sizedRows);
  return [table(["µs of processor for one operation", ...threads], rows), ...(sizedRows.length > 0 ? [sized] : [])];
});
