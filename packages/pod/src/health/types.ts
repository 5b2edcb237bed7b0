/** The types of health checks, and of the server for probes and metrics. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Registry } from "prom-client";

/**
 * Returns undefined if all is well, and otherwise the problem. If it throws, the error's message is the problem;
 * without an answer within a second, the problem is "no answer".
 */
export type HealthCheck = () => string | undefined | Promise<string | undefined>;

export interface HealthReport {
  readonly status: "ok" | "failing";
  readonly checks: Readonly<Record<string, string>>;
}

/**
 * Serves `/healthz/live`, `/healthz/ready` and `/metrics` on one port, from start to stop, on every replica, whether or
 * not it leads. The status is 200 if every check passes, and 503 otherwise; the JSON body is a `HealthReport`.
 */
export interface HealthServer {
  /** Like `port`, throws PodError `stopped` if this has no listener of its own. */
  readonly host: string;
  readonly port: number;
  /** Where the system registers its own metrics. */
  readonly metrics: Registry;
  /** Adds a readiness check; returns the function that removes it. */
  ready(name: string, check: HealthCheck): () => void;
  /** Adds a liveness check. Use it only for problems that a restart would fix. */
  live(name: string, check: HealthCheck): () => void;
  /** Serves the result of `report` as JSON at `path`, for people and commands that look at one pod. */
  serveJson(path: string, report: () => object): void;
  /**
   * Runs `act` for a POST to `path`, and serves its result as JSON. Only for requests from this machine, and in
   * Kubernetes only at a loopback address, which is where `kubectl port-forward` arrives.
   */
  serveAction?(path: string, act: () => object): void;
  /** @deprecated Use `serveJson`. */
  tell(path: string, report: () => object): void;
  /** Answers a request that arrived at another listener, which shares its port with the health checks. */
  handle(request: IncomingMessage, response: ServerResponse): Promise<void>;
  /** Keeps the pod unready whatever the checks say, until called with undefined. For starting and stopping. */
  hold(reason: string | undefined): void;
  stop(): Promise<void>;
}

export interface HealthOptions {
  /** Default: every address inside Kubernetes; elsewhere `POD_IP`, or else 127.0.0.1. */
  readonly host?: string;
  /** Default: `HEALTH_PORT`, else `METRICS_PORT`, else 8080; 0 picks a free port. */
  readonly port?: number;
  /** Whether to serve process metrics (memory, CPU, event-loop lag). Default true. */
  readonly defaultMetrics?: boolean;
  readonly env?: Readonly<Record<string, string | undefined>>;
}
