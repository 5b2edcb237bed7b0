import { DamageError } from "@coracle/base/integrity";
import { expect, it, onTestFinished, vi } from "vitest";
import { monitorIntegrity, serveHealth, silentLogger } from "../src/index.ts";

async function start(check, intervalMs = 3_600_000) {
  const health = await serveHealth({ port: 0, env: {}, defaultMetrics: false });
  const found = [];
  const source = {
    check,
    onDamage: (damage) => found.push({ ...damage, state: "damaged" }),
    problem: () => found[0],
    digests: () => [],
  };
  const monitor = monitorIntegrity({ source, health, logger: silentLogger, member: "a", prefix: "store", intervalMs });
  onTestFinished(() => monitor.stop().then(() => health.stop()));
  monitor.start();
  const call = (path, options?) => fetch(`http://127.0.0.1:${health.port}${path}`, options);
  const verify = async () => {
    const { check: number } = await (await call("/integrity/verify", { method: "POST" })).json();
    await expect.poll(() => monitor.report().lastCheck?.number).toBeGreaterThanOrEqual(number);
    return (await call("/integrity")).json();
  };
  return { health, monitor, call, verify };
}

it("damage that the background check finds makes the member unready, but leaves it alive", async () => {
  const { call } = await start(() => Promise.reject(new DamageError({ file: "data", problem: "it is cut" })), 6);
  await expect.poll(async () => (await call("/healthz/ready")).text()).toContain("damaged: data: it is cut");
  expect((await call("/healthz/live")).status).toBe(200);
  expect(await (await call("/metrics")).text()).toContain("store_data_damaged 1");
});

it("a check that fails counts neither as intact nor as damage", async () => {
  const { verify } = await start(vi.fn().mockRejectedValueOnce(new RangeError("out of memory")));
  const { lastCheck, intactAgoMs, problem } = await verify();
  expect([lastCheck.failure, intactAgoMs, problem]).toEqual(["out of memory", undefined, undefined]);
  expect((await verify()).intactAgoMs).toBeGreaterThanOrEqual(0);
});

it("a request does not wait for the slow background check", async () => {
  const check = vi.fn().mockImplementationOnce(async (pace) => {
    for (;;) await pace(0.5);
  });
  const { monitor, verify } = await start(check, 6);
  await expect.poll(() => monitor.report().progress).toBe(0.5);
  expect((await verify()).lastCheck.failure).toBeUndefined();
});

it("neither another machine nor a web page can start a check", async () => {
  const check = vi.fn();
  const { health, call } = await start(check);
  const response = { writeHead: vi.fn(), end() {} };
  const socket = { remoteAddress: "192.0.2.7", localAddress: "192.0.2.8" };
  await health.handle({ method: "POST", url: "/integrity/verify", headers: {}, socket, resume() {} }, response);
  expect(response.writeHead.mock.calls[0][0]).toBe(403);
  expect((await call("/integrity/verify", { method: "POST", headers: { origin: "https://example.com" } })).status).toBe(
    403,
  );
  expect(check).not.toHaveBeenCalled();
});
