/** Prometheus counters for the requests of a JSON-RPC server. */
import { Counter, type Registry } from "prom-client";

type MethodCalls = {
  readonly method: string;
  readonly count: number;
  readonly failed: number;
  /** The total duration of all these calls. */
  readonly ms: number;
};

/**
 * Registers `PREFIX_json_rpc_requests_total` and `PREFIX_json_rpc_seconds_total`. Returns a function that adds calls to
 * them.
 */
export function registerRpcMetrics(registers: readonly Registry[], prefix: string) {
  const counter = (name: string, help: string, labelNames: readonly string[]) =>
    new Counter({ name: `${prefix}_json_rpc_${name}`, help, labelNames, registers: [...registers] });
  const requests = counter("requests_total", "Requests of JSON-RPC", ["method", "result"]);
  const seconds = counter("seconds_total", "Time spent answering JSON-RPC requests", ["method"]);
  return (calls: readonly MethodCalls[]): void => {
    for (const { method, count, failed, ms } of calls) {
      requests.inc({ method, result: "ok" }, count - failed);
      requests.inc({ method, result: "refused" }, failed);
      seconds.inc({ method }, ms / 1000);
    }
  };
}
