/** Ranges in parts, as clients of etcd 3.7 read them. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type RawClient, type RunningServer, startServer } from "./testing.ts";

let server: RunningServer;
let client: RawClient;
beforeAll(async () => {
  server = await startServer();
  client = server.client;
  // 1.2 MB, of which a part holds about a quarter.
  const value = Buffer.alloc(4000, "v");
  for (let at = 0; at < 300; at++) await server.kv.put({ key: `k${1000 + at}`, value });
});
afterAll(() => server.stop());

interface Part {
  readonly header: { readonly revision: string } | null;
  readonly kvs: readonly { readonly key: Buffer; readonly value: Buffer }[];
  readonly more: boolean;
  readonly count: string;
}

/** Resolves with all parts. `first` is called when the first one is there. */
async function streamed(request: object, first = async (): Promise<void> => undefined): Promise<Part[]> {
  const stream = client.stream("KV/RangeStream");
  stream.write(request);
  stream.end();
  const parts: Part[] = [];
  for await (const { rangeResponse } of stream) {
    if (parts.length === 0) await first();
    parts.push(rangeResponse);
  }
  return parts;
}

/** Comparing every byte of the values would take long. */
const shown = ({ kvs }: Part): string[] => kvs.map(({ key, value }) => `${key} ${value.length}`);

const range = { key: Buffer.from("k"), rangeEnd: Buffer.from("l") };

describe("a streamed range (RangeStream)", () => {
  it.each([
    {},
    { limit: 1 },
    { limit: 200 },
    { limit: 300 },
    { keysOnly: true },
    { countOnly: true },
    { revision: 100 },
    { key: Buffer.from("k1007"), rangeEnd: Buffer.alloc(0) },
    { key: Buffer.from("nothing"), rangeEnd: Buffer.alloc(0) },
  ])("returns the same as Range: %o", async (more) => {
    const request = { ...range, ...more };
    const whole = await client.answer<Part>("KV/Range", request);
    const parts = await streamed(request);
    expect({ ...parts.at(-1), kvs: parts.flatMap(shown) }).toEqual({ ...whole, kvs: shown(whole) });
    for (const { header, count } of parts.slice(0, -1)) expect([header, count]).toEqual([null, "0"]);
  });

  it("stays at its revision while others write", async () => {
    const parts = await streamed(range, async () => {
      await server.kv.put({ key: "k9", value: Buffer.from("later") });
    });
    expect(parts.length).toBeGreaterThan(3);
    expect([parts.at(-1)?.count, parts.at(-1)?.header?.revision]).toEqual(["300", "301"]);
    await server.kv.deleteRange({ key: "k9" });
  });

  it.each([
    [{ sortOrder: 2 }, /custom sort orders/],
    [{ maxModRevision: 5 }, /revision filters/],
    [{ revision: 10_000 }, /future revision/],
    [{ key: Buffer.alloc(0) }, /key is not provided/],
  ])("is refused as by etcd: %o", async (more, message) => {
    await expect(streamed({ ...range, ...more })).rejects.toThrow(message);
  });
});
