/** A cluster for the tests of one file, and pods in it that run code for these tests. */

import { once } from "node:events";
import { request } from "node:http";
import { json } from "node:stream/consumers";
import type { Pod } from "kubernetes-types/core/v1.js";
import { type Cluster, type ClusterOptions, type FaultSpec, startCluster } from "../../src/index.ts";
import { FAULT_RESOURCE, STRIKE_ANNOTATION } from "../../src/machinery/fault-spec/api.ts";
import type { Stored } from "../../src/machinery/types.ts";

/**
 * Runs in the pod. It evaluates the body of each request as an async function's body. `kept` keeps values between
 * requests, and `api` calls the API server.
 */
const program = `
  const fs = require("fs");
  const kept = { now: Date.now, fdatasync: fs.fdatasync };
  const account = process.env.KUBECONFIG
    ? require("path").dirname(JSON.parse(fs.readFileSync(process.env.KUBECONFIG)).users[0].user.tokenFile)
    : "/var/run/secrets/kubernetes.io/serviceaccount";
  // Resolves with the answer, or at once with its stream when the caller wants that.
  const api = (method, path, { body, signal, wantsStream } = {}) => new Promise((resolve, reject) => {
    const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
    const headers = { authorization: "Bearer " + fs.readFileSync(account + "/token"), "user-agent": "agent/1" };
    const options = { host, port, path, method, headers, signal, agent: false, ca: fs.readFileSync(account + "/ca.crt") };
    const call = require("https").request(options, (response) => {
      if (wantsStream) return resolve(response);
      let text = "";
      response.on("data", (chunk) => (text += chunk));
      response.on("error", reject);
      response.on("end", () => resolve({ status: response.statusCode, body: JSON.parse(text) }));
    });
    call.on("error", reject);
    call.end(body && JSON.stringify(body));
  });
  const AsyncFunction = (async () => {}).constructor;
  require("http").createServer(async (request, response) => {
    let body = "";
    for await (const chunk of request) body += chunk;
    try {
      const value = await new AsyncFunction("require", "kept", "api", body)(require, kept, api);
      response.end(JSON.stringify({ value }));
    } catch (error) {
      response.end(JSON.stringify({ error: { code: error.code, message: String(error) } }));
    }
  }).listen(8080);`;

export interface Agent {
  readonly name: string;
  readonly ip: string;
  pod(): Stored<Pod>;
  /** Resolves with what the code returns. If the code throws, rejects with an error that has the same `code`. */
  run(code: string): Promise<unknown>;
  /** The code of the error that the given code throws. Undefined if it succeeds. */
  codeOf(code: string): Promise<string | undefined>;
}

export const openCluster = (options: ClusterOptions = {}): Promise<Cluster> =>
  startCluster({ loopbackLoadBalancers: false, restartBackoffMs: 200, ...options });

export async function startAgent(cluster: Cluster, name: string, spec: Partial<Pod["spec"]> = {}): Promise<Agent> {
  await cluster.registry.create("pods", agentPod(name, spec));
  return agentOf(cluster, name);
}

export const agentPod = (name: string, spec: Partial<Pod["spec"]> = {}): Pod => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name, namespace: "default", labels: { app: "agent", name } },
  spec: {
    terminationGracePeriodSeconds: 1,
    volumes: [
      { name: "data", emptyDir: {} },
      { name: "other", emptyDir: {} },
    ],
    containers: [agentContainer()],
    ...spec,
  },
});

export const agentContainer = () => ({
  name: "agent",
  image: "node",
  command: ["node", "-e", program],
  // The path of each volume: its mount path with a private root, otherwise a folder of the host.
  env: [
    { name: "DATA", value: "/data" },
    { name: "OTHER", value: "/other" },
  ],
  volumeMounts: [
    { name: "data", mountPath: "/data" },
    { name: "other", mountPath: "/other" },
  ],
  readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 },
});

/** Resolves when the pod is ready. */
export async function agentOf(cluster: Cluster, name: string): Promise<Agent> {
  const pod = () => cluster.registry.get("pods", "default", name) as Stored<Pod>;
  await until(cluster, "pods", () => isReady(pod()));
  const ip = pod().status?.podIP ?? "";
  const run = async (code: string) => {
    const { value, error } = await post(ip, code);
    if (error) throw Object.assign(new Error(error.message), { code: error.code });
    return value;
  };
  const codeOf = (code: string) =>
    run(code).then(
      () => undefined,
      (error: { code?: string }) => error.code ?? "an error without a code",
    );
  return { name, ip, pod, run, codeOf };
}

export const isReady = (pod: Pod | undefined): boolean =>
  pod?.status?.conditions?.some(({ type, status }) => type === "Ready" && status === "True") ?? false;

interface Reply {
  readonly value?: unknown;
  readonly error?: { readonly code?: string; readonly message: string };
}

async function post(host: string, body: string): Promise<Reply> {
  const [response] = await once(
    request({ host, port: 8080, method: "POST", agent: false })
      .on("error", () => undefined)
      .end(body),
    "response",
  );
  return (await json(response)) as Reply;
}

/** Resolves when the condition holds. Checks it at once, and after each change to an object of the resource. */
export function until(cluster: Cluster, resource: string, holds: () => boolean): Promise<void> {
  return new Promise((resolve) => {
    const look = (): void => {
      if (!holds()) return;
      queueMicrotask(() => unsubscribe());
      resolve();
    };
    const unsubscribe = cluster.registry.subscribe(resource, look);
    look();
  });
}

export const restartsOf = (agent: Agent): number => agent.pod().status?.containerStatuses?.[0]?.restartCount ?? 0;

/** Resolves when the pod is ready after that many restarts. */
export const restarted = (cluster: Cluster, agent: Agent, restarts: number): Promise<void> =>
  until(cluster, "pods", () => restartsOf(agent) === restarts && isReady(agent.pod()));

/** Arms a fault, and lets it strike once `work` is done. */
export async function whileArmed(cluster: Cluster, spec: FaultSpec, work: () => Promise<unknown>) {
  const { faults, registry } = cluster;
  const added = faults.add({ ...spec, afterMs: 600_000 } as FaultSpec, { id: "armed" });
  const isArmed = () => registry.get(FAULT_RESOURCE, "", "armed")?.status?.phase === "Armed";
  await Promise.race([added, until(cluster, FAULT_RESOURCE, isArmed)]);
  await work();
  await registry.modify(FAULT_RESOURCE, "", "armed", (draft) => {
    draft.metadata = { ...draft.metadata, annotations: { [STRIKE_ANNOTATION]: "now" } };
  });
  return added;
}
