/** The HTTP server for liveness and readiness probes and Prometheus metrics. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { type RequestGuard, requestGuard } from "@coracle/base/request-guard";
import type { Registry } from "prom-client";
import { PodError } from "../errors.ts";
import { listenHost } from "../listen-host.ts";
import { Checks } from "./checks.ts";
import { installationLabels } from "./installation-labels.ts";
import { reportLoopDelay, UNUSED_SAMPLE_MS } from "./loop-delay.ts";
import type { HealthCheck, HealthOptions, HealthServer } from "./types.ts";

interface Answer {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

/** A probe or a scraper needs one or two connections. More than this must come from someone else. */
const MAX_CONNECTIONS = 64;
const REQUEST_TIMEOUT_MS = 5_000;

/** Starts the server. Rejects with PodError `listen` if the address is taken. */
export async function serveHealth(options: HealthOptions = {}): Promise<HealthServer> {
  const endpoint = await createEndpoint(options);
  await endpoint.listen(hostOf(options), portOf(options));
  return endpoint;
}

/** Like `serveHealth`, but without a listener, for a system with a single port: see `HealthServer.handle`. */
export const createHealth = (options: Pick<HealthOptions, "defaultMetrics" | "env"> = {}): Promise<HealthServer> =>
  createEndpoint(options);

async function createEndpoint(options: Pick<HealthOptions, "defaultMetrics" | "env">): Promise<HealthEndpoint> {
  const {
    Registry: MetricsRegistry,
    Gauge,
    collectDefaultMetrics,
  } = await import("prom-client").then((module) => module.default);
  const metrics = new MetricsRegistry();
  metrics.setDefaultLabels(installationLabels(options.env));
  if (options.defaultMetrics !== false) {
    collectDefaultMetrics({ register: metrics, eventLoopMonitoringPrecision: UNUSED_SAMPLE_MS });
    reportLoopDelay(metrics, Gauge);
  }
  return new HealthEndpoint(metrics, options.env);
}

class HealthEndpoint implements HealthServer {
  readonly metrics: Registry;
  readonly #livenessChecks = new Checks();
  readonly #readinessChecks = new Checks();
  readonly #server: Server;
  readonly #routes: Record<string, () => Promise<Answer>> = {
    "/healthz/live": () => this.#report(this.#livenessChecks),
    "/healthz/ready": () => this.#report(this.#readinessChecks),
    "/metrics": async () => ({ status: 200, type: this.metrics.contentType, body: await this.metrics.metrics() }),
  };
  readonly #actions = new Map<string, () => Promise<Answer>>();
  /** Refuses requests from web pages, such as by DNS rebinding. */
  readonly #guard: RequestGuard;
  readonly #isInPod: boolean;
  #unreadyReason: string | undefined;
  #stopped: Promise<void> | undefined;

  constructor(metrics: Registry, env: HealthOptions["env"]) {
    this.metrics = metrics;
    this.#guard = requestGuard({ env });
    this.#isInPod = Boolean((env ?? process.env).KUBERNETES_SERVICE_HOST);
    this.#readinessChecks.add("lifecycle", () => this.#unreadyReason);
    this.#server = createServer(
      { requestTimeout: REQUEST_TIMEOUT_MS, headersTimeout: REQUEST_TIMEOUT_MS },
      (request, response) => {
        void this.handle(request, response);
      },
    );
    this.#server.maxConnections = MAX_CONNECTIONS;
  }

  get host(): string {
    return this.#address().address;
  }

  get port(): number {
    return this.#address().port;
  }

  listen(host: string | undefined, port: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const refuse = (cause: Error) =>
        reject(
          new PodError(
            "listen",
            `health can't listen on ${host ?? "*"}:${port}; set HEALTH_PORT to a free port: ${cause.message}`,
            { cause },
          ),
        );
      this.#server.once("error", refuse);
      this.#server.listen({ port, ...(host !== undefined && { host }) }, () => {
        this.#server.off("error", refuse);
        resolve();
      });
    });
  }

  ready(name: string, check: HealthCheck): () => void {
    return this.#readinessChecks.add(name, check);
  }

  live(name: string, check: HealthCheck): () => void {
    return this.#livenessChecks.add(name, check);
  }

  hold(reason: string | undefined): void {
    this.#unreadyReason = reason;
  }

  serveJson(path: string, report: () => object): void {
    this.#routes[path] = async () => json(200, report());
  }

  serveAction(path: string, act: () => object): void {
    this.#actions.set(path, async () => json(202, act()));
  }

  readonly tell = this.serveJson; // Former name

  stop(): Promise<void> {
    this.#stopped ??= new Promise((resolve) => {
      this.#server.close(() => resolve());
      this.#server.closeAllConnections();
      this.metrics.clear();
    });
    return this.#stopped;
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    request.resume();
    const { status, type, body } = await this.#answer(request);
    response.writeHead(status, { "content-type": type, "content-length": Buffer.byteLength(body) });
    response.end(request.method === "HEAD" ? undefined : body);
  }

  async #answer(request: IncomingMessage): Promise<Answer> {
    const { method, url = "/" } = request;
    const [path = ""] = url.split("?", 1);
    const action = method === "POST" ? this.#actions.get(path) : undefined;
    if (action && !isLocal(request.socket, this.#isInPod))
      return plain(403, "only served on loopback: use kubectl port-forward\n");
    if (!action && method !== "GET" && method !== "HEAD") return plain(405, "only GET is served here\n");
    const route = action ?? this.#routes[path];
    if (!route) return plain(404, `try ${Object.keys(this.#routes).join(", ")}\n`);
    // Probes may use any host name. Their answers contain nothing of use to a web page.
    const refused = path.startsWith("/healthz/") ? undefined : this.#guard(request);
    if (refused) return plain(refused.status, `${refused.message}\n`);
    return route().catch((error: unknown) => plain(500, `${error}\n`));
  }

  async #report(checks: Checks): Promise<Answer> {
    const report = await checks.run();
    return json(report.status === "ok" ? 200 : 503, report);
  }

  #address(): { readonly address: string; readonly port: number } {
    const address = this.#server.address();
    if (typeof address === "object" && address !== null) return address;
    throw new PodError("stopped", "the health server is not listening");
  }
}

const isLoopback = (address = ""): boolean => /^(::ffff:)?127\.|^::1$/.test(address);

/**
 * In a pod, the source proves nothing: a mesh's sidecar passes on other pods' requests from a local address, such as
 * Istio's 127.0.0.6. But it sends them to the pod's address, while a port-forward arrives at loopback.
 */
const isLocal = ({ remoteAddress, localAddress }: IncomingMessage["socket"], isInPod: boolean): boolean =>
  (isLoopback(remoteAddress) || remoteAddress === localAddress) && (!isInPod || isLoopback(localAddress));

const json = (status: number, value: object): Answer => ({
  status,
  type: "application/json",
  body: `${JSON.stringify(value)}\n`,
});

const plain = (status: number, body: string): Answer => ({ status, type: "text/plain; charset=utf-8", body });

/**
 * In Kubernetes, listens on every address: probes come from outside the pod, and port-forwards from localhost.
 * Elsewhere, listens on `POD_IP` if it is set, since several pods may share this machine, and otherwise only for this
 * machine.
 */
function hostOf({ host, env = process.env }: HealthOptions): string | undefined {
  if (host !== undefined) return listenHost(host);
  return env.KUBERNETES_SERVICE_HOST ? undefined : env.POD_IP || "127.0.0.1";
}

function portOf({ port, env = process.env }: HealthOptions): number {
  const value = port ?? Number(env.HEALTH_PORT || env.METRICS_PORT || 8080);
  if (Number.isInteger(value) && value >= 0 && value <= 65_535) return value;
  throw new PodError("config", `HEALTH_PORT must be a port number, not "${env.HEALTH_PORT ?? env.METRICS_PORT}"`);
}
