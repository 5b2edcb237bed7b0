import { describe, expect, it } from "vitest";
import { jsonChunks, measure } from "../../src/proto/chunked.ts";
import { toJson } from "../../src/proto/json.ts";
import { keyValue, rangeResponse, txnResponse } from "../../src/proto/kv.ts";
import { leaseTimeToLiveResponse } from "../../src/proto/lease.ts";
import type { Message } from "../../src/proto/message.ts";
import { watchResponse } from "../../src/proto/watch.ts";

const rows = (count: number, valueBytes: number) =>
  Array.from({ length: count }, (_, at) =>
    keyValue.decode(
      keyValue.encode({ key: `k${at}`, modRevision: at, lease: BigInt(-at), value: Buffer.alloc(valueBytes, at) }),
    ),
  );

const header = { revision: 7, clusterId: 2n ** 63n };
const range = { header, kvs: rows(700, 10), more: true, count: 700 };

describe.each<[string, Message<unknown>, object]>([
  ["nothing", rangeResponse, {}],
  ["no rows", rangeResponse, { header, kvs: [] }],
  ["many rows", rangeResponse, range],
  ["large rows", rangeResponse, { kvs: rows(5, 300_000) }],
  ["events", watchResponse, { header, events: rows(700, 3).map((kv, at) => ({ type: at % 2, kv, prevKv: kv })) }],
  ["puts", txnResponse, { responses: rows(5, 300_000).map((prevKv) => ({ responsePut: { header, prevKv } })) }],
  ["keys", leaseTimeToLiveResponse, { id: -1n, keys: rows(700, 0).map(({ key }) => key) }],
  [
    "nested transactions",
    txnResponse,
    {
      header,
      responses: [
        { responsePut: {} },
        { responseRange: range },
        { responseTxn: { succeeded: true, responses: [{ responseDeleteRange: { prevKvs: range.kvs } }, {}] } },
      ],
    },
  ],
] as never)("a message of %s, encoded in chunks", (_, type, draft) => {
  const whole = type.encode(draft);

  it("has the measured length, and the same content as when encoded at once", () => {
    const measuring = measure(type, draft);
    let step = measuring.next();
    while (step.done !== true) step = measuring.next();
    const chunks = [...step.value.chunks()];
    expect(Math.max(0, ...chunks.map(({ length }) => length))).toBeLessThan(400_000);
    expect(Buffer.concat(chunks).length).toBe(step.value.sizeBytes);
    expect(type.encode(type.decode(Buffer.concat(chunks)) as object).equals(whole)).toBe(true);
  });

  it("has the same JSON as when encoded at once", () => {
    const text = Buffer.concat([...jsonChunks(type, draft)]).toString();
    expect(JSON.parse(text)).toEqual(toJson(type, type.decode(whole) as Record<string, unknown>));
  });
});
