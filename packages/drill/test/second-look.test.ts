/** A final read that leaves something out is told from a loss. */
import { expect, it } from "vitest";
import { READER } from "../src/anomalies/anomaly.ts";
import { redisWorkloads } from "../src/service/workloads/workloads.ts";

const entry = (n: number) => [`${n}-0`, ["item", String(n)]];

/** Checks two acknowledged writes, and the final read of a server that has these replies by the command's name. */
async function findingsOf(name: string, writes, final, replies: Record<string, unknown>) {
  const channel = async (command: string, ...args: string[]) => {
    const reply = replies[command];
    if (reply === undefined) throw new TypeError(`ERR unknown command ${command}`);
    return typeof reply === "function" ? reply(...args) : reply;
  };
  const workload = redisWorkloads({ open: async () => ({ member: "db-0", channel }) })[name];
  const { output } = await workload.connect({}, 0).perform("k", final, new AbortController().signal);
  const history = [...writes, [final, output]].map(([input, output], n) => ({
    ...{ client: n < writes.length ? "c0" : READER, key: "k", member: "db-0" },
    ...{ input, output, calledAt: 2 * n, returnedAt: 2 * n + 1 },
  }));
  return workload.check(history);
}

const pushes = [1, 2].map((item) => [{ op: "push", queue: 0, item }, {}]);
const remaining = { op: "remaining", queue: 0 };
const appends = [1, 2].map((n) => [{ op: "multi", reads: [], appends: [["x", n]] }, []]);
const increments = [1, 2].map((n) => [{ op: "add", counter: 0 }, n]);
const listOf = (length: number) => ({ LLEN: length, LINDEX: (_: string, at: string) => String(1 + Number(at)) });

it.each([
  {
    name: "streams",
    writes: pushes,
    final: remaining,
    first: { XREADGROUP: [["k", [entry(1)]]] },
    second: (count: number) => ({ XRANGE: [1, 2].slice(0, count).map(entry), XPENDING: [] }),
    command: "XREADGROUP GROUP drill consumer STREAMS k 0",
  },
  {
    name: "lists",
    writes: pushes,
    final: remaining,
    first: { LRANGE: ["1"] },
    second: listOf,
    command: "LRANGE k:0 0 -1",
  },
  {
    name: "transactions",
    writes: appends,
    final: { op: "read", reads: ["x"], appends: [] },
    first: { LRANGE: ["1"] },
    second: listOf,
    command: "LRANGE k:x 0 -1",
  },
  {
    name: "counters",
    writes: increments,
    final: { op: "get", counter: 0 },
    first: { GET: "1" },
    second: (count: number) => ({ MGET: [String(count)] }),
    command: "GET k:0",
  },
])("in $name, only what a second look lacks too is lost", async ({ name, writes, final, first, second, command }) => {
  const lost = expect.arrayContaining([expect.objectContaining({ kind: expect.stringMatching(/^lost-/) })]);
  expect(await findingsOf(name, writes, final, { ...first, ...second(2) })).toMatchObject([
    { kind: "wrong-result", sentence: expect.stringContaining(`db-0 answered ${command} without`) },
  ]);
  expect(await findingsOf(name, writes, final, { ...first, ...second(1) })).toEqual(lost);
  expect(await findingsOf(name, writes, final, first)).toEqual(lost);
});
