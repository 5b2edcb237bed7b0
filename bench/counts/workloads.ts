/** The common operations of both stores. One client sends them and waits, so that no batch depends on timing. */
import { strict as assert } from "node:assert";
import { Client } from "../../systems/kvstore/dist/client/client.js";
import { requestJson } from "../../systems/whitewater/dist/cli/client.js";
import type { ClusterAnswer } from "../../systems/whitewater/dist/cli/text.js";
import { ProcessGroup } from "../../systems/whitewater/dist/testing/process-group.js";
import { defer, tempDir } from "../harness/cleanup.ts";
import { STEADY_NODE_FLAGS } from "../harness/sweep.ts";
import { commitsOf, HEAP_FLAG, HOST, startKvstore } from "../kvstore/systems.ts";
import { commandsIn } from "../kvstore-commands/template.ts";
import { Caller, PUT, putOf, RANGE, rangeOf, VALUE } from "../whitewater/load.ts";
import { PROBE_FLAG } from "./usage.ts";

export interface Store {
  /** The leader's process, and a follower's. */
  readonly pids: readonly [number, number];
  commits(): Promise<number>;
  /** Each runs `OPERATIONS` times. `first` numbers the keys. */
  readonly workloads: Readonly<Record<string, (first: number) => Promise<unknown>>>;
}

export const OPERATIONS = 50;
export const KEYS = 1000;

const NODE_FLAGS = [PROBE_FLAG, ...STEADY_NODE_FLAGS];
const numbersFrom = (first: number): number[] => Array.from({ length: OPERATIONS }, (_, n) => first + n);

const LIMITER = "local n = redis.call('INCR', KEYS[1]) redis.call('PEXPIRE', KEYS[1], 9000000) return n";
/** A `#` stands for the number of the key. The writes come before the reads that need their keys. */
const PIPELINES = {
  SET: "SET key:# xxx",
  GET: "GET key:#",
  "SCAN COUNT 100": "SCAN 0 COUNT 100",
  "SET with a TTL": "SET session:# xxx EX 9000",
  INCR: "INCR counter:#",
  "SET, GET": "SET key:# xxx; GET key:#",
  "SET, PUBLISH": "SET key:# xxx; PUBLISH channel #",
  HSET: "HSET hash field:# xxx",
  HGET: "HGET hash field:#",
  ZINCRBY: "ZINCRBY scores 1 member:#",
  "LPUSH, RPOP": "LPUSH queue #; RPOP queue",
  XADD: "XADD stream MAXLEN 100 * number #",
  "MULTI, INCR, EXPIRE, EXEC": "MULTI; INCR limit:#; EXPIRE limit:# 9000; EXEC",
  EVAL: "EVAL <limiter> 1 limit:#",
};

const commandsOf = (template: string, number: number): string[][] =>
  commandsIn(template.replaceAll("#", String(number))).map((words) =>
    words.map((word) => (word === "<limiter>" ? LIMITER : word)),
  );

async function kvstore(): Promise<Store> {
  const system = await startKvstore("sync", 3, undefined, [HEAP_FLAG, ...NODE_FLAGS]);
  const client = await Client.open({ host: HOST, port: system.port, timeoutMs: 60_000 });
  defer(() => client[Symbol.asyncDispose]());
  const pipelines = Object.entries(PIPELINES).map(([name, template]) => [
    `a pipeline of ${name}`,
    (first: number) => client.callAll(numbersFrom(first).flatMap((number) => commandsOf(template, number))),
  ]);
  return {
    pids: system.pids as [number, number],
    commits: () => commitsOf(system),
    workloads: Object.fromEntries(pipelines),
  };
}

async function whitewater(): Promise<Store> {
  const group = new ProcessGroup({ dir: tempDir(), execArgv: NODE_FLAGS });
  defer(() => group[Symbol.asyncDispose]());
  await group.startAll();
  const { leader: elected } = await group.status();
  const leader = group.members.find(({ name }) => name === elected?.name);
  const follower = group.members.find((member) => member !== leader);
  assert(leader && follower);
  const calls = async (method: string, messageOf: (key: string) => Buffer) => {
    const caller = await Caller.open(Number(leader.etcdAddress.split(":").at(-1)), method);
    defer(() => caller.close());
    return async (first: number) => {
      for (const number of numbersFrom(first)) assert(await caller.ask(messageOf(`key/${number}`)));
    };
  };
  return {
    pids: [leader.pid, follower.pid],
    commits: async () =>
      (await requestJson<ClusterAnswer>({ endpoints: [leader.address], timeoutMs: 30_000 }, { path: "/v1/cluster" }))
        .self.commitIndex,
    workloads: {
      "put of 1 KiB": await calls(PUT, (key) => putOf(key, VALUE)),
      "linearizable get": await calls(RANGE, (key) => rangeOf(key, false)),
      "serializable get": await calls(RANGE, (key) => rangeOf(key, true)),
    },
  };
}

export const STORES = { kvstore, whitewater };
