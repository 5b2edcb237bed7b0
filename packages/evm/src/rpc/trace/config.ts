/** Parses the options of the `debug_trace*` methods. */
import { blockOverrides, stateOverrides } from "../call/overrides.ts";
import { failed } from "../errors.ts";
import { anything, boolean, record, text, uint64 } from "../parameters.ts";

/** For each transaction. `RpcLimits.traceTimeoutMs` limits the whole request. */
const DEFAULT_TIMEOUT_MS = 5_000;

/** The last parameter of `debug_trace*`. The default tracer's options are not nested in `tracerConfig`. */
export const traceConfig = record("TraceConfig", {
  tracer: text,
  tracerConfig: anything,
  timeout: text,
  reexec: anything,
  disableStack: boolean,
  disableStorage: boolean,
  enableMemory: boolean,
  enableReturnData: boolean,
  limit: anything,
  stateOverrides,
  blockOverrides,
  txIndex: uint64,
});
export type TraceConfig = ReturnType<(typeof traceConfig)["read"]>;

const unitMs: Readonly<Record<string, number>> = { ns: 1e-6, us: 1e-3, ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };
const DURATION_PART = /(\d+(?:\.\d+)?)(ns|us|ms|s|m|h)/gy;
const MAX_DURATION_LENGTH = 100;

/** Parses a duration in Go's format, such as `1m30s`, into milliseconds. */
export function timeoutOf({ timeout }: TraceConfig): number {
  if (timeout === undefined) return DEFAULT_TIMEOUT_MS;
  const parts = [...timeout.slice(0, MAX_DURATION_LENGTH).matchAll(DURATION_PART)];
  if (timeout === "" || parts.map(([part]) => part).join("") !== timeout)
    throw failed(`time: invalid duration ${JSON.stringify(timeout)}`);
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * unitMs[unit!]!, 0);
}

/** Returns the options for the tracer itself. */
export function tracerConfigOf({ tracer, tracerConfig, ...rest }: TraceConfig): Readonly<Record<string, unknown>> {
  if (tracer === undefined) return rest;
  return typeof tracerConfig === "object" && tracerConfig !== null ? (tracerConfig as Record<string, unknown>) : {};
}
