/**
 * The server that the walk through Kubernetes' conformance list asks: a new cluster, or the one whose kubeconfig
 * `$CONFORMANCE` names. See README.md.
 */
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { text as textOf } from "node:stream/consumers";
import { fromKubeconfig, type KubeConnection } from "@coracle/kube";
import { eventually } from "@coracle/testing";
import { afterAll, beforeAll, expect } from "vitest";
import { startCluster } from "../../src/index.ts";
import type { ApiObject } from "../../src/machinery/types.ts";
import { startLight } from "./light.ts";

export interface Answer {
  readonly status: number;
  readonly body: ApiObject;
  readonly text: string;
  readonly headers: IncomingMessage["headers"];
}

export interface CallOptions {
  readonly headers?: Readonly<Record<string, string | readonly string[]>>;
  readonly token?: string;
}

let connection: Pick<KubeConnection, "server" | "tls"> & { readonly authorization: string | undefined };
const agent = new Agent({ keepAlive: true });

let config = "";

/** The text of a kubeconfig that leads to the server. */
export const kubeconfig = (): string => config;

/** Whether pods run, and do not only seem to. */
export const hasContainers = process.env.CONFORMANCE !== "light";

/** Call this once in every file of the walk. */
export function useServer(isolation: "plain" | "auto" = "plain"): void {
  let stop = async (): Promise<void> => {};
  beforeAll(async () => {
    const path = process.env.CONFORMANCE ?? "";
    if (existsSync(path)) {
      const { server, tls, credentials } = await fromKubeconfig([path]);
      config = readFileSync(path, "utf8");
      connection = { server, tls, authorization: await credentials.authorization() };
      return;
    }
    const cluster =
      path === "light"
        ? await startLight()
        : await startCluster({ nodes: 2, isolation, restartBackoffMs: 200, dnsCacheSeconds: 0 });
    stop = () => cluster.stop();
    config = "kubeconfig" in cluster ? cluster.kubeconfig : "";
    connection = { server: cluster.url, tls: { ca: cluster.caPem }, authorization: `Bearer ${cluster.adminToken}` };
  });
  afterAll(async () => {
    agent.destroy();
    await stop();
  });
}

export async function open(
  method: string,
  path: string,
  body?: unknown,
  { headers = {}, token }: CallOptions = {},
): Promise<IncomingMessage> {
  const { server, tls, authorization } = connection;
  const { ca, cert, key } = tls;
  const sent = token === undefined ? authorization : `Bearer ${token}`;
  const text = typeof body === "string" || body === undefined ? body : JSON.stringify(body);
  const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
  const outgoing = request(`${server}${path}`, {
    method,
    agent,
    ...(ca && { ca }),
    ...(cert && { cert, key }),
    headers: {
      ...(sent && { authorization: sent }),
      ...(text !== undefined && { "content-type": type, "content-length": Buffer.byteLength(text) }),
      ...headers,
    },
  });
  outgoing.end(text);
  const [response] = (await once(outgoing, "response")) as [IncomingMessage];
  return response;
}

export async function call(method: string, path: string, body?: unknown, options?: CallOptions): Promise<Answer> {
  const response = await open(method, path, body, options);
  const text = await textOf(response);
  const isJson = /json/.test(response.headers["content-type"] ?? "");
  return {
    status: response.statusCode ?? 0,
    body: isJson ? JSON.parse(text) : {},
    text,
    headers: response.headers,
  };
}

/** Like `call`, for requests that must succeed. Returns the object. */
export async function must(method: string, path: string, body?: unknown, options?: CallOptions): Promise<ApiObject> {
  const answer = await call(method, path, body, options);
  expect(answer.status, `${method} ${path}: ${answer.body.message ?? answer.text}`).toBeLessThan(300);
  return answer.body;
}

let count = 0;
export const unique = (prefix: string): string => `${prefix}-${process.pid.toString(36)}${(count++).toString(36)}`;

/** A new namespace. */
export async function namespace(labels: Record<string, string> = {}): Promise<string> {
  const name = unique("walk");
  await must("POST", "/api/v1/namespaces", { metadata: { name, labels } });
  await eventually(
    () => call("GET", `/api/v1/namespaces/${name}/serviceaccounts/default`),
    ({ status }) => status === 200,
  );
  return name;
}

/** Reads the object until it is as wanted, and returns it. */
export const waitFor = (
  path: string,
  isWanted: (object: ApiObject) => boolean,
  timeoutMs?: number,
): Promise<ApiObject> => eventually(() => must("GET", path), isWanted, timeoutMs);

export const gone = (path: string): Promise<Answer> =>
  eventually(
    () => call("GET", path),
    ({ status }) => status === 404,
  );

export interface WatchEvent {
  readonly type: string;
  readonly object: ApiObject;
}

/** Follows a watch. `next` waits for an event that fits, and drops those before it. */
export async function watch(path: string, query = "") {
  const response = await open("GET", `${path}?watch=true&${query}`);
  expect(response.statusCode).toBe(200);
  const events: WatchEvent[] = [];
  let rest = "";
  response.setEncoding("utf8").on("data", (chunk: string) => {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) events.push(JSON.parse(line) as WatchEvent);
  });
  response.on("error", () => undefined);
  return {
    events,
    async next(type: string, fits: (object: ApiObject) => boolean = () => true): Promise<ApiObject> {
      const find = () => events.findIndex((event) => event.type === type && fits(event.object));
      await expect.poll(find, { timeout: 20_000, interval: 20 }).toBeGreaterThanOrEqual(0);
      const [found] = events.splice(0, find() + 1).slice(-1);
      return (found as WatchEvent).object;
    },
    stop: () => void response.destroy(),
  };
}
