/** etcd's JSON gateway and pages. If a real etcd is installed, it must give the same answers to the same requests. */
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { program } from "@coracle/testing";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { gatewayPaths } from "../../src/etcd/gateway/paths.ts";
import { startEtcd } from "./real-etcd.ts";
import { type RunningServer, startServer } from "./testing.ts";

const etcd = program("etcd");
const b64 = (text: string): string => Buffer.from(text).toString("base64");

let ours: RunningServer;
beforeAll(async () => {
  ours = await startServer();
});
afterAll(() => ours.stop());

interface Said {
  readonly status: number;
  readonly text: string;
}

async function say(port: number, path: string, body?: string, headers: Record<string, string> = {}): Promise<Said> {
  const init = body === undefined ? { headers } : { method: "POST", body, headers };
  const response = await fetch(`http://127.0.0.1:${port}${path}`, init);
  return { status: response.status, text: await response.text() };
}

const post = async (path: string, body: object | string): Promise<Record<string, unknown>> =>
  JSON.parse((await say(ours.port, path, typeof body === "string" ? body : JSON.stringify(body))).text);

/** Yields the lines of an endless stream. */
async function* lines(path: string, body: string, signal: AbortSignal): AsyncGenerator<Record<string, never>> {
  const response = await fetch(`http://127.0.0.1:${ours.port}${path}`, { method: "POST", body, signal });
  let text = "";
  for await (const chunk of response.body!) {
    text += Buffer.from(chunk).toString();
    const whole = text.split("\n");
    text = whole.pop()!;
    for (const line of whole) yield JSON.parse(line);
  }
}

describe.skipIf(etcd === undefined)("the JSON gateway, compared with a real etcd", () => {
  let theirs: Awaited<ReturnType<typeof startEtcd>>;
  beforeAll(async () => {
    theirs = await startEtcd(etcd!);
  });
  afterAll(() => theirs?.stop());

  /**
   * Removes what always differs between the two servers. For a failed precondition, later versions of etcd answer 400,
   * and so do we.
   */
  const comparable = ({ status, text }: Said): unknown => ({
    status: status === 412 ? 400 : status,
    json: JSON.parse(text, (name, value) =>
      ["cluster_id", "member_id", "raft_term"].includes(name) ? undefined : value,
    ),
  });

  it.each([
    ["put", "/v3/kv/put", { key: b64("a"), value: b64("1") }],
    ["a put with prev_kv", "/v3beta/kv/put", { key: b64("a"), value: b64("2"), prev_kv: true }],
    ["camelCase field names", "/v3/kv/range", { key: b64("a"), rangeEnd: b64("b"), keysOnly: true }],
    [
      "a sort order and target given as enum names",
      "/v3/kv/range",
      { key: b64("a"), range_end: "AA==", sort_order: "DESCEND", sort_target: "MOD" },
    ],
    ["numbers as text and as numbers", "/v3/kv/range", { key: b64("a"), limit: "1", revision: 2 }],
    ["a range of a missing key", "/v3/kv/range", { key: b64("none") }],
    ["no key", "/v3/kv/range", {}],
    [
      "a compare",
      "/v3/kv/txn",
      {
        compare: [{ key: b64("a"), target: "VALUE", value: b64("2"), result: "EQUAL" }],
        success: [{ request_put: { key: b64("b"), value: b64("3") } }, { request_range: { key: b64("a") } }],
        failure: [{ request_delete_range: { key: b64("a") } }],
      },
    ],
    ["a future revision", "/v3/kv/range", { key: b64("a"), revision: "1000" }],
    ["a lease with an id of 64 bits", "/v3/lease/grant", { ID: "7587862094407049485", TTL: "600" }],
    ["a put with a lease", "/v3/kv/put", { key: b64("l"), lease: "7587862094407049485" }],
    ["a lease's TTL and keys", "/v3/kv/lease/timetolive", { ID: "7587862094407049485", keys: true }],
    ["all leases", "/v3/lease/leases", {}],
    ["granting an existing lease", "/v3/lease/grant", { ID: "7587862094407049485", TTL: "600" }],
    ["revoking an unknown lease", "/v3/kv/lease/revoke", { ID: "1" }],
    ["a renewal", "/v3/lease/keepalive", { ID: "7587862094407049485" }],
    ["renewing an unknown lease", "/v3/lease/keepalive", { ID: "5" }],
    ["a deletion", "/v3/kv/deleterange", { key: b64("a"), range_end: b64("c"), prev_kv: true }],
    ["a compaction", "/v3/kv/compaction", { revision: "3" }],
    ["a range at a compacted revision", "/v3/kv/range", { key: b64("a"), revision: "2" }],
    ["an unknown member", "/v3/cluster/member/remove", { ID: "5" }],
  ])("answers identically: %s", async (_, path, body) => {
    const [expected, actual] = await Promise.all(
      [theirs, ours].map(({ port }) => say(port, path, JSON.stringify(body))),
    );
    expect(comparable(actual!)).toEqual(comparable(expected!));
  });

  it("serves only paths that etcd has too, except those of later etcd versions", async () => {
    const paths = [...gatewayPaths.keys()];
    // These requests are malformed, so that they change nothing.
    const answers = await Promise.all(paths.map((path) => say(theirs.port, `/v3/${path}`)));
    const missing = paths.filter((_, at) => answers[at]!.status === 404);
    expect(missing).toEqual(["maintenance/hashkv", "maintenance/downgrade", "auth/status"]);
  });

  it.each(["/health", "/version"])("answers %s with the same status and fields", async (path) => {
    const [expected, actual] = await Promise.all([theirs, ours].map(({ port }) => say(port, path)));
    expect(actual!.status).toBe(expected!.status);
    expect(JSON.parse(actual!.text)).toMatchObject(
      Object.fromEntries(Object.keys(JSON.parse(expected!.text)).map((name) => [name, expect.any(String)])),
    );
  });
});

describe("the gateway", () => {
  it("takes an integer of 64 bits as a plain number, which JSON.parse would round", async () => {
    expect(await post("/v3/lease/grant", '{"ID": 7587862094407049487, "TTL": 100}')).toMatchObject({
      ID: "7587862094407049487",
    });
    expect(await post("/v3/lease/revoke", '{"ID":7587862094407049487}')).not.toHaveProperty("error");
  });

  it("also serves the path prefixes of earlier etcd versions", async () => {
    for (const prefix of ["/v3", "/v3beta", "/v3alpha"])
      expect(await say(ours.port, `${prefix}/kv/range`, `{"key":"${b64("a")}"}`)).toMatchObject({ status: 200 });
    expect(await say(ours.port, "/v4/kv/range", "{}")).toMatchObject({ status: 405 });
  });

  it("streams watch events, also with several watches in one request", async () => {
    const over = new AbortController();
    const body = ["w", "v"]
      .map((key) => JSON.stringify({ create_request: { key: b64(key), prev_kv: true } }))
      .join("\n");
    const told = lines("/v3/watch", body, over.signal);
    const next = async () => (await told.next()).value!.result as Record<string, unknown>;
    expect(await next()).toMatchObject({ created: true });
    expect(await next()).toMatchObject({ created: true, watch_id: "1" });
    await post("/v3/kv/put", { key: b64("w"), value: b64("1") });
    expect(await next()).toMatchObject({ events: [{ kv: { key: b64("w"), value: b64("1"), version: "1" } }] });
    await post("/v3/kv/deleterange", { key: b64("w") });
    expect(await next()).toMatchObject({ events: [{ type: "DELETE", prev_kv: { value: b64("1") } }] });
    over.abort();
    await expect.poll(() => ours.kv.status().watchers).toBe(0);
  });

  it("returns all keys and values of a range with 3,000 keys", async () => {
    const { kv } = ours;
    for (let at = 0; at < 3000; at += 100)
      await kv.txn({
        success: Array.from({ length: 100 }, (_, n) => ({
          requestPut: { key: `many/${at + n}`, value: Buffer.alloc(100, 65) },
        })),
      });
    const answer = await post("/v3/kv/range", { key: b64("many/"), range_end: b64("many0") });
    expect(answer).toMatchObject({ count: "3000", header: { revision: expect.any(String) } });
    const kvs = answer.kvs as { key: string; value: string }[];
    expect(new Set(kvs.map(({ key }) => key)).size).toBe(3000);
    expect(kvs.every(({ value }) => value === b64("A".repeat(100)))).toBe(true);
  });

  it("speaks HTTP/2 too, on the port where gRPC does", async () => {
    const session = connectHttp2(`http://127.0.0.1:${ours.port}`);
    const stream = session.request({ ":method": "POST", ":path": "/v3/kv/put" });
    stream.end(JSON.stringify({ key: b64("h2"), value: b64("yes") }));
    let text = "";
    for await (const chunk of stream) text += chunk;
    session.close();
    expect(JSON.parse(text)).toHaveProperty("header.revision");
    expect(await post("/v3/kv/range", { key: b64("h2") })).toMatchObject({ kvs: [{ value: b64("yes") }] });
  });

  it("refuses malformed requests with errors in grpc-gateway's format", async () => {
    const refused = async (body: string) => {
      const { status, text } = await say(ours.port, "/v3/kv/range", body);
      const { error, message, code } = JSON.parse(text);
      expect(error).toBe(message);
      return [status, code];
    };
    for (const body of [
      "[1]",
      "7",
      '{"key":',
      '{"key":7}',
      '{"key":"?"}',
      '{"limit":"x"}',
      '{"key":"YQ==","limit":1.5}',
    ])
      expect([body, await refused(body)]).toEqual([body, [400, 3]]);
    expect(await refused(`{"x":${"[".repeat(100_000)}`)).toEqual([400, 3]);
    expect(await refused(`{"key":"${"A".repeat(5_000_000)}"}`)).toEqual([400, 3]);
    expect(await say(ours.port, "/v3/kv/range")).toMatchObject({ status: 501 });
  });

  it("keeps serving after random request bodies", async () => {
    const json = fc.json({ maxDepth: 4 });
    const mutated = fc
      .tuple(json, fc.nat(200), fc.string({ maxLength: 5 }))
      .map(([text, at, more]) => text.slice(0, at) + more + text.slice(at));
    const path = fc.constantFrom(
      ...[...gatewayPaths.keys()].filter((path) => /^kv|^cluster\/member\/list|^maintenance\/alarm/.test(path)),
    );
    await fc.assert(
      fc.property(path, fc.oneof(json, mutated), async (path, body) => {
        const { status, text } = await say(ours.port, `/v3/${path}`, body);
        expect(status).toBeLessThan(500);
        JSON.parse(text);
      }),
      { numRuns: 100 },
    );
  });

  it("refuses cross-origin requests", async () => {
    expect(await say(ours.port, "/v3/kv/range", "{}", { origin: "http://page.example" })).toMatchObject({
      status: 403,
    });
  });

  it("limits the time for sending headers", async () => {
    const hasty = await startServer({ limits: { prefaceTimeoutMs: 100 } });
    // If the time is up before the server has read these bytes, it resets the connection.
    const socket = connect(hasty.port, "127.0.0.1").on("error", () => undefined);
    socket.write("GET /version HTTP/1.1\r\nx: ");
    await new Promise((resolve) => socket.once("close", resolve).resume());
    await hasty.stop();
  });
});

describe("the HTTP status endpoints", () => {
  const get = (path: string): Promise<Said> => say(ours.port, path);

  it("serve version numbers, health and metrics", async () => {
    const { etcdserver, etcdcluster } = JSON.parse((await get("/version")).text);
    for (const version of [etcdserver, etcdcluster]) expect(version).toMatch(/^\d+\.\d+\.\d+$/);
    expect(await get("/health")).toEqual({ status: 200, text: '{"health":"true","reason":""}' });
    expect(await get("/health?serializable=true")).toMatchObject({ status: 200 });
    expect(await get("/livez")).toEqual({ status: 200, text: "ok\n" });
    expect(await get("/readyz?verbose")).toEqual({
      status: 200,
      text: "[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\nok\n",
    });
    expect(await get("/readyz/linearizable_read")).toMatchObject({ status: 200 });
    expect((await get("/metrics")).text).toMatch(/^process_resident_memory_bytes \d{7,}$/m);
    expect(await get("/nothing")).toMatchObject({ status: 404 });
    expect(await say(ours.port, "/health", "{}")).toMatchObject({ status: 405 });
  });

  it("report an active alarm with status 503", async () => {
    await ours.kv.setAlarm({ memberId: 1n, alarm: 1 }, true);
    expect(await get("/health")).toEqual({ status: 503, text: '{"health":"false","reason":"ALARM NOSPACE"}' });
    expect(await get("/health?exclude=NOSPACE")).toMatchObject({ status: 200 });
    await ours.kv.setAlarm({ memberId: 1n, alarm: 1 }, false);
    await ours.kv.setAlarm({ memberId: 1n, alarm: 2 }, true);
    expect(await get("/readyz")).toMatchObject({
      status: 503,
      text: expect.stringContaining("[-]data_corruption failed"),
    });
    expect(await get("/readyz?exclude=data_corruption")).toMatchObject({ status: 200 });
    await ours.kv.setAlarm({ memberId: 1n, alarm: 2 }, false);
  });
});
