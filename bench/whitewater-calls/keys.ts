/** The calls whose cost may depend on the number of keys, on their history, or on the size of a request. */
import type { Client, Reply } from "./client.ts";
import { ANY_REPLY, type Input, lengthOf, list, type Row, repeat, type Table } from "./suite.ts";

/** etcd's default limit for a transaction. */
const MAX_OPS = 128;
const [ASCEND, DESCEND] = [1, 2];
const [BY_VERSION, BY_CREATE, BY_MOD, BY_VALUE] = [1, 2, 3, 4];
const VERSION_ABOVE_0 = { result: 1, target: 0 };
const PODS = "/registry/pods/";

export const keyOf = (index: number, prefix = PODS): string => `${prefix}${String(index).padStart(8, "0")}`;
export const under = (prefix: string) => ({ key: prefix, rangeEnd: `${prefix.slice(0, -1)}0` });
const valueAt = (index: number): Buffer => Buffer.alloc(256, `${Math.imul(index, 0x9e3779b1) >>> 0} `);
const putOf = (index: number, prefix = PODS) => ({ key: keyOf(index, prefix), value: valueAt(index) });
const ALL = under(PODS);
const oneKey = ({ n, i }: Input) => ({ key: keyOf(i % n) });

export async function putKeys(client: Client, count: number, prefix = PODS, lease = 0n): Promise<void> {
  for (let first = 0; first < count; first += MAX_OPS) {
    const success = list(Math.min(MAX_OPS, count - first), (i) => ({
      requestPut: { ...putOf(first + i, prefix), lease },
    }));
    await client.call("KV/Txn", { success });
  }
}

/** Keys with equal revisions may come in any order. */
const TIES = { compare: lengthOf("kvs") };
const rowsOfParts = (replies: readonly Reply[]) =>
  lengthOf("kvs")(replies.map((each) => (each.rangeResponse ?? each) as Reply));
const events = lengthOf("events");
const ALL_EVENTS = {
  until: (replies: readonly Reply[], n: number) => events(replies) >= n,
  compare: events,
  maxCalls: 1,
};
const watchFromBase =
  (options: object) =>
  ({ client }: Input) => ({
    createRequest: { ...ALL, startRevision: client.baseRevision + 1, ...options },
  });

const deletion = (name: string, options: object): Row => [
  name,
  "n",
  ({ client, n, i }) => putKeys(client, n / 10, `/${i}/`).then(() => ({ ...under(`/${i}/`), ...options })),
];

const keys: Table = {
  name: "keys",
  unit: "keys",
  small: 100,
  usual: 2000,
  fill: putKeys,
  rows: [
    ["Watch/Watch all, from the first revision", "n", watchFromBase({}), ALL_EVENTS],
    ["KV/Range all", "n", () => ALL],
    ["KV/Range keys only", "n", () => ({ ...ALL, keysOnly: true })],
    ["KV/Range limit 500", "n", () => ({ ...ALL, limit: 500 })],
    ["KV/Range at an old revision", "n", ({ client }) => ({ ...ALL, revision: client.baseRevision + 1 })],
    ["KV/Range changed since", "n", async ({ client }) => ({ ...ALL, minModRevision: await client.revision() })],
    ["KV/Range descending", "n log n", () => ({ ...ALL, sortOrder: DESCEND })],
    ["KV/Range last key", "n", () => ({ ...ALL, sortOrder: DESCEND, limit: 1 })],
    ["KV/Range first created", "n", () => ({ ...ALL, sortOrder: ASCEND, sortTarget: BY_CREATE, limit: 1 }), TIES],
    ["KV/Range 10 last changed", "n", () => ({ ...ALL, sortOrder: DESCEND, sortTarget: BY_MOD, limit: 10 }), TIES],
    ["KV/Range by version", "n log n", () => ({ ...ALL, sortOrder: ASCEND, sortTarget: BY_VERSION }), TIES],
    ["KV/Range by value", "n log n", () => ({ ...ALL, sortOrder: ASCEND, sortTarget: BY_VALUE })],
    ["KV/RangeStream all", "n", () => ALL, { peerMethod: "KV/Range", compare: rowsOfParts }],
    ["KV/Txn compare all", "n", () => ({ compare: [{ ...ALL, ...VERSION_ABOVE_0 }] })],
    ["Maintenance/Hash", "n", () => ({}), ANY_REPLY],
    ["Maintenance/HashKV", "n", () => ({}), ANY_REPLY],
    ["Maintenance/Snapshot", "n", () => ({}), ANY_REPLY],
    ["Maintenance/Defragment", "n", () => ({}), { maxCalls: 1 }],
    deletion("KV/DeleteRange a tenth", {}),
    deletion("KV/DeleteRange a tenth, previous values", { prevKv: true }),
    [
      "KV/Compact",
      "n",
      async ({ client }) => {
        await putKeys(client, 100);
        return { revision: await client.revision(), physical: true };
      },
      { maxCalls: 1 },
    ],
  ],
};

const FIRST_REPLY = { until: () => true };

const smallCalls: Table = {
  ...keys,
  name: "small calls",
  write: (client) => putKeys(client, 100),
  rows: [
    ["KV/Range one key", "log n", oneKey],
    ["KV/Range serializable", "log n", (input) => ({ ...oneKey(input), serializable: true })],
    ["KV/Range a missing key", "log n", () => ({ key: "missing" })],
    ["KV/Range 10 keys", "log n", () => ({ key: keyOf(50), rangeEnd: keyOf(60) })],
    ["KV/Range count only", "n", () => ({ ...ALL, countOnly: true })],
    ["KV/Range limit 1", "n", () => ({ ...ALL, limit: 1 })],
    ["KV/Put", "log n", ({ n, i }) => putOf(i % n)],
    ["KV/Put previous value", "log n", ({ n, i }) => ({ ...putOf(i % n), prevKv: true })],
    ["KV/Put keep the value", "log n", (input) => ({ ...oneKey(input), ignoreValue: true })],
    ["KV/Put a new key", "log n", ({ i }) => putOf(i, "/new/")],
    [
      "KV/DeleteRange one key",
      "log n",
      ({ client, i }) => client.call("KV/Put", { key: `${i}` }).then(() => ({ key: `${i}` })),
    ],
    [
      "KV/Txn compare and put",
      "log n",
      (input) => ({
        compare: [{ ...oneKey(input), ...VERSION_ABOVE_0 }],
        success: [{ requestPut: putOf(input.i % input.n) }],
        failure: [{ requestRange: oneKey(input) }],
      }),
    ],
    ["Watch/Watch create", "1", () => ({ createRequest: ALL }), FIRST_REPLY],
    ["Maintenance/Status", "1", () => ({}), ANY_REPLY],
    ["Maintenance/Alarm", "1", () => ({})],
    ["Cluster/MemberList", "1", () => ({}), { compare: lengthOf("members") }],
    ["Health/Check", "1", () => ({})],
    ["Health/Watch", "1", () => ({}), FIRST_REPLY],
  ],
};

const oldest = ({ client }: Input) => ({ key: keyOf(0), revision: client.baseRevision + 1 });

const history: Table = {
  name: "history",
  unit: "versions of a key",
  small: 10,
  usual: 500,
  fill: (client, n) => repeat(n, () => client.call("KV/Put", putOf(0))),
  rows: [
    ["KV/Range the newest", "1", () => ({ key: keyOf(0) })],
    // etcd also walks back through the key's revisions.
    ["KV/Range the oldest", "n", oldest, { maxCalls: 64 }],
    ["Watch/Watch from the first revision, previous values", "n", watchFromBase({ prevKv: true }), ALL_EVENTS],
    ["Maintenance/HashKV", "n", () => ({}), ANY_REPLY],
  ],
};

const values: Table = {
  name: "values",
  unit: "KiB",
  small: 1,
  usual: 100,
  fill: (client, n) => client.call("KV/Put", { key: "a", value: Buffer.alloc(1024 * n) }),
  rows: [
    ["KV/Range", "n", () => ({ key: "a" })],
    ["KV/Range keys only", "1", () => ({ key: "a", keysOnly: true })],
    ["Maintenance/HashKV", "n", () => ({}), ANY_REPLY],
    [
      "KV/Txn compare the value",
      "n",
      ({ n }) => ({ compare: [{ key: "a", target: 3, value: Buffer.alloc(1024 * n) }] }),
    ],
    ["KV/Put", "n", ({ n }) => ({ key: "a", value: Buffer.alloc(1024 * n) })],
    ["KV/Put keep the value, previous value", "n", () => ({ key: "a", ignoreValue: true, prevKv: true })],
  ],
};

const txn = (name: string, op: (index: number) => object): Row => [
  `KV/Txn ${name}`,
  "n log n",
  ({ n }) => ({ success: list(Math.min(n, MAX_OPS - 8), op) }),
  { maxCalls: 16 },
];

const transactions: Table = {
  name: "transactions",
  unit: "operations",
  small: 2,
  usual: 12,
  fill: putKeys,
  rows: [
    [
      "KV/Txn comparisons",
      "n",
      ({ n }) => ({ compare: list(Math.min(n, MAX_OPS), (i) => ({ key: keyOf(i), ...VERSION_ABOVE_0 })) }),
    ],
    txn("reads", (i) => ({ requestRange: { key: keyOf(i) } })),
    txn("short ranges", (i) => ({ requestRange: { key: keyOf(i), rangeEnd: keyOf(i + 3) } })),
    txn("puts", (i) => ({ requestPut: putOf(i) })),
    txn("puts and deletions of ranges", (i) =>
      i % 2 ? { requestPut: putOf(i) } : { requestDeleteRange: under(`/${i}/`) },
    ),
    txn("nested, 8 puts each", (i) => ({
      requestTxn: { success: list(8, (j) => ({ requestPut: putOf(8 * i + j) })) },
    })),
  ],
};

/** They stay until the sweep ends, so each size has its own keys. */
const watches: Table = {
  name: "watches",
  unit: "watches",
  small: 10,
  usual: 200,
  fill(client, n) {
    const ranges = list(n, (i) => under(`/watched/${n}/${i}/`));
    return new Promise((resolve, reject) => {
      const until = (replies: readonly Reply[]): boolean => {
        if (replies.length === ranges.length) resolve(undefined);
        return false;
      };
      client
        .stream(
          "Watch/Watch",
          ranges.map((createRequest) => ({ createRequest })),
          { until },
        )
        .catch(reject);
    });
  },
  rows: [
    ["KV/Put that one watches", "log n", ({ n, i }) => putOf(0, `/watched/${n}/${i % n}/`)],
    [
      "Watch/Watch create and cancel",
      "log n",
      ({ i }) => [{ createRequest: under(`/${i}/`) }, { cancelRequest: {} }],
      { until: (replies) => replies.length === 2 },
    ],
    [
      "Watch/Watch create as many, and an event for each",
      "n log n",
      async ({ client, n, i }) => {
        await client.call("KV/Put", putOf(i));
        const startRevision = await client.revision();
        return list(n, () => ({ createRequest: { key: keyOf(i), startRevision } }));
      },
      { ...ALL_EVENTS, until: (replies, n) => replies.length === 2 * n },
    ],
  ],
};

export const KEY_TABLES = [smallCalls, keys, history, values, transactions, watches];
