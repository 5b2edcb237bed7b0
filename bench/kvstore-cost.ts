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
import { execFile, execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs, promisify } from "node:util";
import { type MemberProcess, ProcessGroup } from "../systems/kvstore/dist/testing/process-group.js";

const { values: options } = parseArgs({
  allowPositionals: true,
  options: {
    only: { type: "string", default: "" },
    rounds: { type: "string", default: "3" },
    operations: { type: "string", default: "40000" },
    members: { type: "string", default: "10,1000000" },
    profile: { type: "string" },
  },
});
const HOST = "127.0.0.1";
const operations = Number(options.operations);
const rounds = Number(options.rounds);
const sizes = options.members.split(",").filter(Boolean).map(Number);
/** How long kvstore needs to write its changes from memory to the data file. */
const SETTLE_MS = 900;

interface Row {
  readonly name: string;
  /** Options for redis-benchmark, then the command. */
  readonly words: readonly string[];
  /** A command that is run before the measured one in each round, the same number of times. */
  readonly first?: readonly string[];
}

const ONE = ["-P", "1"];
const FOUR = ["-P", "4", "-r", "50000"];
const MANY = ["-P", "16", "-r", "500000"];

const ROWS: readonly Row[] = [
  { name: "SET", words: [...ONE, "set", "key", "xxx"] },
  { name: "GET", words: [...ONE, "get", "key"], first: ["set", "key", "xxx"] },
  { name: "SET of 500,000 keys, 16 at once", words: [...MANY, "set", "key:__rand_int__", "xxx"] },
  {
    name: "GET of 500,000 keys, 16 at once",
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

const execute = promisify(execFile);

const ask = async (port: number, words: readonly string[], count = operations): Promise<void> =>
  void (await execute("redis-benchmark", [
    "-h",
    HOST,
    "-p",
    String(port),
    "-q",
    "-c",
    "50",
    "-n",
    String(count),
    ...words,
  ]));

type Cost = readonly [serving: number, others: number];

/** The CPU time so far in nanoseconds: of the thread that serves clients, and of all others. */
function cpuOf(pid: number): Cost {
  let [serving, others] = [0, 0];
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const spent = Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8").split(" ")[0]);
    if (thread === String(pid)) serving += spent;
    else others += spent;
  }
  return [serving, others];
}

async function withMember<T>(task: (member: MemberProcess, dir: string) => Promise<T>): Promise<T> {
  const dir = mkdtempSync(join(tmpdir(), "kvstore-cost-"));
  const nodeFlags = options.profile === undefined ? [] : ["--cpu-prof", `--cpu-prof-dir=${options.profile}`];
  const group = new ProcessGroup({ dir, leaseMs: 15_000, flags: ["--replication-mode", "async"], nodeFlags });
  try {
    const member = await group.start("kvstore-0");
    while ((await group.status())?.role !== "primary") await sleep(50);
    const result = await task(member, dir);
    // Stop the member cleanly, because Node writes the profile when the process exits.
    await member.kill("SIGTERM");
    return result;
  } finally {
    await group[Symbol.asyncDispose]();
    rmSync(dir, { recursive: true, force: true });
  }
}

/** Microseconds per operation. The first round is a warm-up. */
async function costOf({ pid, port }: MemberProcess, { words, first }: Pick<Row, "words" | "first">): Promise<Cost> {
  const found: Cost[] = [];
  for (let round = -1; round < rounds; round++) {
    if (first) await ask(port, first);
    if (first) await sleep(SETTLE_MS);
    const before = cpuOf(pid);
    await ask(port, words);
    await sleep(SETTLE_MS);
    const after = cpuOf(pid);
    if (round >= 0) found.push([after[0] - before[0], after[1] - before[1]]);
  }
  const min = (pick: 0 | 1): number => Math.min(...found.map((cost) => cost[pick])) / operations / 1000;
  return [min(0), min(1)];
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

const wanted = (name: string): boolean => new RegExp(options.only).test(name);
const shown = (costs: readonly number[]): string => costs.map((cost) => cost.toFixed(1)).join(" | ");

console.log("| µs of processor for one operation | serving thread | other threads |\n|---|---|---|");
for (const row of ROWS.filter(({ name }) => wanted(name)))
  console.log(`| ${row.name} | ${shown(await withMember((member) => costOf(member, row)))} |`);

if (sizes.length > 0)
  console.log(
    "\n| changes of a collection | members | serving thread | other threads | bytes a member on disk |\n|---|---|---|---|---|",
  );
for (const { name, fill: items, words } of SIZED.filter(({ name }) => wanted(name)))
  for (const size of sizes)
    await withMember(async (member, dir) => {
      await fill(member.port, words[0] as string, size, items);
      await sleep(SETTLE_MS);
      const disk = Number(
        execFileSync("du", ["-sb", join(dir, "kvstore-0", "state")], { encoding: "utf8" }).split("\t")[0],
      );
      const cost = await costOf(member, { words: ["-P", "4", "-r", String(size), ...words] });
      console.log(
        `| ${name} | ${size.toLocaleString("en")} | ${shown(cost)} | ${size < BATCH ? "" : Math.round(disk / size)} |`,
      );
    });
