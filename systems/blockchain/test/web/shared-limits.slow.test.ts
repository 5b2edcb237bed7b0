/** Rate limits that several webservers share through a real Redis, which fails and recovers. */
import { execFileSync } from "node:child_process";
import { setImmediate } from "node:timers/promises";
import { program, until } from "@coracle/testing";
import { Redis } from "ioredis";
import { Registry } from "prom-client";
import { describe, expect, it, onTestFinished } from "vitest";
import { createRedisStore } from "../../src/web/limits/redis-store.ts";
import { startRedis } from "./support/redis.ts";
import { adminKey, startWeb, type TestServer } from "./support/server.ts";

const redisServer = program("redis-server");

/** Tokens are refilled so slowly that none returns during the test. */
const settings = (tokens: number, port?: number) => `
[rate_limiter]
${port === undefined ? "" : `redis_addr = "127.0.0.1:${port}"`}
[[rate_limiter.limiter]]
strategy = "ip"
global_bucket = { tokens_count = ${tokens}, add_tokens_every = 3600 }
`;
const path = "/api/v1/blockchain";

async function allowedOf(servers: readonly TestServer[], requests: number): Promise<number> {
  const statuses = await Promise.all(
    Array.from({ length: requests }, async (_, index) => (await servers[index % servers.length]!.get(path)).status),
  );
  return statuses.filter((status) => status === 200).length;
}

/** Asks for the mode without using up tokens. */
const modeOf = async (web: TestServer): Promise<string> => (await web.get("/health")).body.data.rate_limits.mode;

describe("rate limiting without Redis", () => {
  it("answers 429 with Retry-After, and exempts health checks", async () => {
    const web = await startWeb({ limits: settings(3) });
    expect((await web.get(path)).headers.get("ratelimit")).toBe('"ip";r=2;t=3600');
    expect(await allowedOf([web], 5)).toBe(2);
    const refused = await web.get(path);
    expect(refused.status).toBe(429);
    expect(refused.body).toMatchObject({ success: false, error: expect.stringMatching(/try again in \d+ s/) });
    expect(Number(refused.headers.get("retry-after"))).toBeGreaterThan(3500);
    expect(refused.headers.get("x-ratelimit-limit")).toBe("3");
    expect(refused.headers.get("x-ratelimit-remaining")).toBe("0");
    for (let each = 0; each < 30; each++) expect((await web.get("/api/health/ready")).status).toBe(200);
    expect((await web.get("/api/nothing")).status).toBe(429);
    // The limit also applies to requests with keys, so keys can't be guessed quickly.
    expect((await web.get("/api/admin/peers", { "X-API-Key": adminKey })).status).toBe(429);
  });

  it("trusts X-Forwarded-For only behind configured proxies", async () => {
    const from = (address: string) => ({ "X-Forwarded-For": address });
    const open = await startWeb({ limits: settings(1) });
    expect((await open.get(path, from("1.1.1.1"))).status).toBe(200);
    expect((await open.get(path, from("2.2.2.2"))).status).toBe(429);
    const behind = await startWeb({ limits: settings(1), settings: { trustedProxyHops: 1 } });
    expect((await behind.get(path, from("1.1.1.1"))).status).toBe(200);
    expect((await behind.get(path, from("2.2.2.2"))).status).toBe(200);
    expect((await behind.get(path, from("3.3.3.3, 2.2.2.2"))).status).toBe(429);
  });

  it("can count by a field of the request body", async () => {
    const web = await startWeb({
      limits: `[rate_limiter]
[[rate_limiter.limiter]]
strategy = "body"
buckets_per_value = [{ value = "hex", tokens_count = 1, add_tokens_every = 3600 }]`,
    });
    const send = (byte: string) => web.post("/api/v1/transactions/broadcast", { hex: byte.repeat(20) });
    expect([(await send("00")).status, (await send("00")).status, (await send("01")).status]).toEqual([422, 429, 422]);
  });

  it("is not bypassed by percent-encoding a letter of the path", async () => {
    const web = await startWeb({ limits: settings(1) });
    expect(await allowedOf([web], 2)).toBe(1);
    expect((await web.get("/%61pi/v1/blockchain")).status).toBe(400);
  });

  it("exempts the addresses in ip_whitelist", async () => {
    const web = await startWeb({
      limits: settings(1).replace("[rate_limiter]", '[rate_limiter]\nip_whitelist = ["127.0.0.0/8"]'),
    });
    expect(await allowedOf([web], 5)).toBe(5);
  });
});

describe.skipIf(!redisServer)("rate limiting with Redis", () => {
  /** For tests that count tokens: after one late answer, a webserver counts for itself. */
  const redisTimeoutMs = 30_000;

  it("shares one bucket among webservers", async () => {
    const redis = await startRedis(redisServer!);
    const servers = await Promise.all([1, 2].map(() => startWeb({ limits: settings(10, redis.port), redisTimeoutMs })));
    for (const server of servers) await until(async () => (await modeOf(server)) === "shared");
    expect(await allowedOf(servers, 40)).toBe(10);
    expect((await servers[0]!.get(path)).headers.get("ratelimit-mode")).toBe("shared");
    const client = new Redis(redis.port, "127.0.0.1");
    onTestFinished(() => client.disconnect());
    const keys = await client.keys("*");
    expect(keys).toHaveLength(1);
    // The bucket is full again after ten hours. Its key must expire then.
    const ttl = await client.pttl(keys[0]!);
    expect(ttl).toBeGreaterThan(9.9 * 3_600_000);
    expect(ttl).toBeLessThanOrEqual(10 * 3_600_000);
  });

  it("falls back to local buckets while Redis is down, reports that, and recovers by itself", async () => {
    const redis = await startRedis(redisServer!);
    const metrics = new Registry();
    const web = await startWeb({ limits: settings(10, redis.port), metrics, redisTimeoutMs });
    await until(async () => (await modeOf(web)) === "shared");
    expect(await allowedOf([web], 4)).toBe(4);
    await redis.kill();
    const first = await web.get(path);
    expect([first.status, first.headers.get("ratelimit-mode")]).toEqual([200, "local"]);
    // The local count continues from Redis' last answer, not from a full bucket.
    expect(first.headers.get("x-ratelimit-remaining")).toBe("5");
    expect(await allowedOf([web], 10)).toBe(5);
    const health = (await web.get("/health")).body.data;
    expect(health).toMatchObject({ status: "degraded", rate_limits: { mode: "local", degraded: expect.any(String) } });
    expect(await metrics.metrics()).toContain("blockchain_rate_limits_degraded 1");
    await redis.restart();
    await until(async () => (await modeOf(web)) === "shared");
    const back = await web.get(path);
    expect([back.status, back.headers.get("ratelimit-mode")]).toEqual([200, "shared"]);
    expect((await web.get("/health")).body.data.status).toBe("healthy");
    expect(await metrics.metrics()).toContain("blockchain_rate_limits_degraded 0");
  });

  it("does not wait for a Redis that hangs", async () => {
    const redis = await startRedis(redisServer!);
    const web = await startWeb({ limits: settings(10, redis.port) });
    await until(async () => (await modeOf(web)) === "shared");
    redis.pause();
    expect((await web.get(path)).headers.get("ratelimit-mode")).toBe("local");
    expect((await web.get(path)).headers.get("ratelimit-mode")).toBe("local");
    redis.resume();
    await until(async () => (await modeOf(web)) === "shared");
  });

  it("does not take a stall of its own event loop for a timeout of Redis", async () => {
    const redis = await startRedis(redisServer!);
    const store = createRedisStore({ host: "127.0.0.1", port: redis.port, timeoutMs: 250 });
    onTestFinished(() => store.stop());
    await until(() => store.connected);
    // From here, the event loop runs its timers before it reads its sockets again.
    await setImmediate();
    const drawn = store.draw([{ key: "a", bucket: { capacity: 3, refillMs: 3_600_000 } }]);
    // Block until Redis has answered, and longer than the timeout.
    const cli = [program("redis-cli"), ["-p", String(redis.port), "dbsize"]];
    do Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
    while (Number(execFileSync(...cli)) === 0);
    expect(await drawn).toMatchObject([{ remaining: 2 }]);
  });

  it("starts without Redis and finds it later", async () => {
    const redis = await startRedis(redisServer!);
    await redis.kill();
    const web = await startWeb({ limits: settings(2, redis.port) });
    expect((await web.get(path)).headers.get("ratelimit-mode")).toBe("local");
    expect(web.web.degraded).toBeDefined();
    await redis.restart();
    await until(() => web.web.degraded === undefined);
  });
});
