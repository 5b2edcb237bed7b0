/** Two clients increment one counter. */
import type { IncrementInput as In } from "../../anomalies/increments.ts";
import { type RoundPlan, type Script, untilAnswered } from "../../client-workload.ts";
import { type EtcdCommands, listOf, numberIn, type RedisCommands } from "./client.ts";
import { get, txn } from "./etcd-requests.ts";

export function planCounters(): RoundPlan<In, number> {
  let current = 0;
  function* client(): Script<In, number> {
    for (;;) {
      const counter = current;
      const { kind } = yield { op: "add", counter };
      // An increment without an answer could hide a later one that is applied twice, so its counter gets no more.
      if (kind === "unknown" && counter === current) current++;
    }
  }
  function* finish(): Script<In, number> {
    for (let counter = 0; counter <= current; counter++) yield* untilAnswered<In, number>({ op: "get", counter });
  }
  return { clients: [client(), client()], finish: finish() };
}

export const redisCounters: RedisCommands<In, number> = {
  operations: { add: "INCR" },
  secondLook: {
    after: "get",
    by: "MGET",
    commandOf: (key, { counter }) => `GET ${key}:${counter}`,
    look: async (call, key, { counter }) => numberIn(listOf(await call("MGET", `${key}:${counter}`))[0] ?? 0),
  },
  perform: async (call, key, { op, counter }) =>
    numberIn((await call(op === "add" ? "INCR" : "GET", `${key}:${counter}`)) ?? 0),
};

/** The counter is a key's version, which each put raises. */
export const etcdCounters: EtcdCommands<In, number> = {
  operations: { add: "Put" },
  secondLook: {
    after: "get",
    by: "Txn",
    commandOf: (key, { counter }) => `Range ${key}:${counter}`,
    look: async (etcd, key, { counter }) => (await txn(etcd, [get(`${key}:${counter}`)])).pairs[0]?.version ?? 0,
  },
  async perform(etcd, prefix, { op, counter }) {
    const key = `${prefix}:${counter}`;
    if (op === "add") return ((await etcd.call("KV/Put", { key, prevKv: true })).prevKv?.version ?? 0) + 1;
    return (await etcd.call("KV/Range", { key })).kvs[0]?.version ?? 0;
  },
};
