/** Probes and lifecycle hooks. */
import { eventually } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { isRunning, isTrue, podSpec } from "./objects.ts";
import { call, gone, hasContainers, must, namespace, useServer, waitFor } from "./server.ts";

useServer("auto");

const core = (space: string) => `/api/v1/namespaces/${space}/pods`;
const agnhost = (args: readonly string[], fields: ApiObject = {}) =>
  podSpec({ image: "registry.k8s.io/e2e-test-images/agnhost:2.53", args, ...fields });
const restartsOf = ({ status }: ApiObject): number => status?.containerStatuses?.[0]?.restartCount ?? 0;

async function start(spec: ApiObject, space?: string, name = "walked"): Promise<string> {
  const pods = core(space ?? (await namespace()));
  await must("POST", pods, { metadata: { name }, spec });
  return `${pods}/${name}`;
}
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

const often = { periodSeconds: 1, failureThreshold: 1, timeoutSeconds: 5 };
const shell = (text: string, fields: ApiObject) =>
  podSpec({ image: "busybox:1.36", command: ["sh", "-c", text], ...fields });
const cat = { ...often, exec: { command: ["cat", "/tmp/health"] } };
const http = (path: string, port = 8080) => ({ ...often, httpGet: { path, port }, initialDelaySeconds: 2 });

describe.skipIf(!hasContainers)("Probes", () => {
  it.concurrent.each<[string, ApiObject]>([
    [
      "local file",
      shell("touch /tmp/health; sleep 3; rm /tmp/health; sleep 1000", {
        livenessProbe: { ...cat, initialDelaySeconds: 1 },
      }),
    ],
    ["http endpoint", agnhost(["liveness"], { livenessProbe: http("/healthz") })],
    ["grpc call", agnhost(["pause"], { livenessProbe: { ...often, grpc: { port: 2333 }, initialDelaySeconds: 1 } })],
  ])("Pod liveness probe, using %s, restart", async (_, spec) => {
    const path = await start(spec);
    await waitFor(path, (pod) => restartsOf(pod) === 1, 40_000);
  });
  it.concurrent("Pod liveness probe, using http endpoint, multiple restarts (slow)", async () => {
    const path = await start(shell("sleep 1000", { livenessProbe: cat }));
    const seen: number[] = [];
    await waitFor(path, (pod) => seen.push(restartsOf(pod)) > 0 && restartsOf(pod) >= 3, 60_000);
    expect(seen).toEqual([...seen].sort((a, b) => a - b));
  });
  it.concurrent.each<[string, ApiObject]>([
    ["local file", shell("touch /tmp/health; sleep 1000", { livenessProbe: { ...cat, initialDelaySeconds: 1 } })],
    ["http endpoint", agnhost(["netexec"], { livenessProbe: http("/") })],
    [
      "tcp socket",
      agnhost(["liveness"], { livenessProbe: { ...often, tcpSocket: { port: 8080 }, initialDelaySeconds: 2 } }),
    ],
  ])("Pod liveness probe, using %s, no restart", async (_, spec) => {
    const path = await start(spec);
    await waitFor(path, isRunning);
    await pause(12_000);
    expect(restartsOf(await must("GET", path))).toBe(0);
  });
  it.concurrent("Pod readiness probe, with initial delay", async () => {
    const readinessProbe = { ...http("/"), initialDelaySeconds: 5 };
    const path = await start(agnhost(["netexec"], { readinessProbe }));
    const pod = await waitFor(path, (each) => isTrue(each, "Ready"));
    const ready = pod.status.conditions.find(({ type }: ApiObject) => type === "Ready").lastTransitionTime;
    const started = pod.status.containerStatuses[0].state.running.startedAt;
    expect(Date.parse(ready) - Date.parse(started)).toBeGreaterThanOrEqual(4_000);
    expect(restartsOf(pod)).toBe(0);
  });
  it.concurrent("Pod readiness probe, failure", async () => {
    const path = await start(shell("sleep 1000", { readinessProbe: { ...often, exec: { command: ["false"] } } }));
    await waitFor(path, isRunning);
    await pause(5_000);
    const pod = await must("GET", path);
    expect([isTrue(pod, "Ready"), restartsOf(pod)]).toEqual([false, 0]);
  });
});

describe.skipIf(!hasContainers)("Container Lifecycle Hook", () => {
  it.each([
    ["post start", "postStart", "exec"],
    ["post start", "postStart", "http"],
    ["prestop", "preStop", "exec"],
    ["prestop", "preStop", "http"],
  ])("Pod Lifecycle, %s (%s) %s hook", async (_, hook, kind) => {
    const space = await namespace();
    const listener = 'while :; do echo "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n" | nc -l -p 8090 -w 2; done';
    const server = await start(shell(listener, {}), space, "server");
    const { status } = await waitFor(server, isRunning);
    const httpGet = { host: status.podIP, port: 8090, path: `/${hook}` };
    const exec = { command: ["sh", "-c", `wget -T 2 -qO- http://${status.podIP}:8090/${hook} || true`] };
    const spec = {
      ...shell("sleep 1000", { lifecycle: { [hook]: kind === "exec" ? { exec } : { httpGet } } }),
      terminationGracePeriodSeconds: 10,
    };
    const path = await start(spec, space);
    await waitFor(path, isRunning);
    if (hook === "preStop") await must("DELETE", path);
    await eventually(
      () => call("GET", `${server}/log`),
      ({ text }) => text.includes(`GET /${hook}`),
    );
    if (hook === "preStop") await gone(path);
  });
});
