/** Two clients increment one counter. */
import type { IncrementInput as In } from "../../anomalies/increments.ts";
import { type RoundPlan, type Script, untilAnswered } from "../../client-workload.ts";
import { numberOf } from "../protobuf.ts";
import { type EtcdCommands, numberIn, type RedisCommands } from "./client.ts";
import { KV } from "./etcd-requests.ts";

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
  perform: async (call, key, { op, counter }) =>
    numberIn((await call(op === "add" ? "INCR" : "GET", `${key}:${counter}`)) ?? 0),
};

/** The counter is a key's version, which each put raises. A put returns the KeyValue before it, if asked to (4). */
export const etcdCounters: EtcdCommands<In, number> = {
  operations: { add: "Put" },
  perform: async (etcd, key, { op, counter }) =>
    op === "add"
      ? numberOf(await etcd.call("KV/Put", { 1: `${key}:${counter}`, 4: 1 }), 2, KV.version) + 1
      : numberOf(await etcd.call("KV/Range", { 1: `${key}:${counter}` }), 2, KV.version),
};
