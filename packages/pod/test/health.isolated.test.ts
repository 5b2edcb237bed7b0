import { createServer, IncomingMessage, request, ServerResponse } from "node:http";
import { type AddressInfo, Socket } from "node:net";
import perfHooks from "node:perf_hooks";
import { afterEach, expect, test, vi } from "vitest";
import { createHealth, serveHealth } from "../src/health/server.ts";
import type { HealthServer } from "../src/health/types.ts";

const open: HealthServer[] = [];
afterEach(() => Promise.all(open.splice(0).map((server) => server.stop())));

async function serve() {
  const server = await serveHealth({ host: "127.0.0.1", port: 0, env: {} });
  open.push(server);
  const get = async (path: string, method = "GET") => {
    const response = await fetch(`http://127.0.0.1:${server.port}${path}`, { method });
    return { status: response.status, body: await response.text() };
  };
  return { server, get };
}

test("a probe succeeds while every check passes, and otherwise lists the reasons", async () => {
  const { server, get } = await serve();
  const remove = server.ready("disk", () => "full");
  server.ready("peers", () => undefined);
  server.ready("log", async () => Promise.reject(new RangeError("closed")));
  const failing = await get("/healthz/ready?verbose");
  expect(failing.status).toBe(503);
  expect(JSON.parse(failing.body)).toEqual({
    status: "failing",
    checks: { lifecycle: "ok", disk: "full", peers: "ok", log: "closed" },
  });
  expect((await get("/healthz/live")).status).toBe(200);
  remove();
  server.ready("log", () => undefined);
  expect((await get("/healthz/ready")).status).toBe(200);
});

test.each(["serveJson", "tell"])("%s serves a report as JSON", async (method) => {
  const { server, get } = await serve();
  server[method]("/status", () => ({ height: 7 }));
  expect(await get("/status")).toEqual({ status: 200, body: '{"height":7}\n' });
});

const IN_POD = { KUBERNETES_SERVICE_HOST: "10.96.0.1" };

test.each([
  [202, "a port-forward", "::ffff:127.0.0.1", "::ffff:127.0.0.1", IN_POD],
  [202, "a port-forward by IPv6", "::1", "::1", IN_POD],
  [202, "the same machine outside Kubernetes", "10.0.0.5", "10.0.0.5", {}],
  [403, "another machine", "10.0.0.6", "10.0.0.5", {}],
  [403, "Istio's sidecar", "::ffff:127.0.0.6", "::ffff:10.0.0.5", IN_POD],
  [403, "a sidecar with the pod's address", "10.0.0.5", "10.0.0.5", IN_POD],
])("an action answers %i to %s", async (status, _, remote, local, env) => {
  const health = await createHealth({ env, defaultMetrics: false });
  open.push(health);
  const act = vi.fn(() => ({}));
  health.serveAction?.("/compact", act);
  const socket = Object.defineProperties(new Socket(), {
    remoteAddress: { value: remote },
    localAddress: { value: local },
  });
  const post = Object.assign(new IncomingMessage(socket), {
    method: "POST",
    url: "/compact",
    headers: { host: "localhost" },
  });
  const response = new ServerResponse(post);
  await health.handle(post, response);
  expect(response.statusCode).toBe(status);
  expect(act).toHaveBeenCalledTimes(status === 202 ? 1 : 0);
});

test("the readiness probe fails while the pod starts or stops", async () => {
  const { server, get } = await serve();
  server.hold("draining");
  expect(JSON.parse((await get("/healthz/ready")).body).checks.lifecycle).toBe("draining");
  server.hold(undefined);
  expect((await get("/healthz/ready")).status).toBe(200);
});

test("the health server serves its own metrics and the system's", async () => {
  const { server, get } = await serve();
  const { Counter } = await import("prom-client");
  new Counter({ name: "failovers_total", help: "h", registers: [server.metrics] }).inc(2);
  const { status, body } = await get("/metrics");
  expect(status).toBe(200);
  expect(body).toContain("failovers_total 2");
  expect(body).toContain("process_resident_memory_bytes");
});

test("a web page can't read metrics by DNS rebinding, and a probe may name any host", async () => {
  const { server } = await serve();
  const get = (path: string) =>
    new Promise((resolve, reject) => {
      const headers = { host: "page.example" };
      request({ port: server.port, path, headers }, (response) => resolve(response.resume().statusCode))
        .on("error", reject)
        .end();
    });
  expect([await get("/metrics"), await get("/healthz/live")]).toEqual([421, 200]);
});

test("the health server answers 404 for unknown paths and 405 for other methods", async () => {
  const { get } = await serve();
  expect((await get("/")).status).toBe(404);
  expect((await get("/healthz/live", "POST")).status).toBe(405);
});

test("the health server reports a port in use or an invalid one, and stops listening after stop", async () => {
  const { server } = await serve();
  const { port } = server;
  await expect(serveHealth({ host: "127.0.0.1", port })).rejects.toMatchObject({
    code: "listen",
    message: /HEALTH_PORT/,
  });
  await server.stop();
  await server.stop();
  await expect(fetch(`http://127.0.0.1:${port}/healthz/live`)).rejects.toHaveProperty("cause.code", "ECONNREFUSED");
  await expect(serveHealth({ env: { HEALTH_PORT: "many" } })).rejects.toMatchObject({ code: "config" });
});

test("health endpoints can be served through another server's listener", async () => {
  const health = await createHealth({ defaultMetrics: false });
  open.push(health);
  health.ready("log", () => "behind");
  const server = createServer((request, response) => void health.handle(request, response));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  const response = await fetch(`http://127.0.0.1:${port}/healthz/ready`);
  const { checks } = (await response.json()) as { checks: Record<string, string> };
  expect([response.status, checks.log]).toEqual([503, "behind"]);
  expect(() => health.port).toThrow("not listening");
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

test("event-loop delay is sampled at most every 500 ms, and reported without the sampling interval", async () => {
  const [ms, halfSecond] = [1e6, 500e6];
  const percentile = (percent: number) => halfSecond + percent * ms;
  const delays = { count: 9, min: halfSecond - ms, max: 3 * halfSecond, mean: halfSecond, percentile };
  const histogram = { ...delays, enable: () => true, reset: () => {}, stddev: 0 };
  const monitor = vi.spyOn(perfHooks, "monitorEventLoopDelay").mockReturnValue(histogram as never);
  try {
    const { get } = await serve();
    expect(Math.min(...monitor.mock.calls.map(([options]) => options?.resolution ?? 0))).toBe(500);
    const { body } = await get("/metrics");
    const found = [...body.matchAll(/^nodejs_eventloop_lag_(\w+)_seconds (.*)$/gm)].map(([, name, value]) => [
      name,
      value,
    ]);
    expect(Object.fromEntries(found)).toMatchObject({ min: "0", max: "1", mean: "0", p50: "0.05", p90: "0.09" });
  } finally {
    monitor.mockRestore();
  }
});
