/** Parses the options of the `debug_trace*` methods. */
import { parseDurationMs } from "@coracle/base/duration";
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

/** The time limit for each transaction, in milliseconds. */
export function timeoutOf({ timeout }: TraceConfig): number {
  if (timeout === undefined) return DEFAULT_TIMEOUT_MS;
  const ms = parseDurationMs(timeout);
  if (ms === undefined) throw failed(`time: invalid duration ${JSON.stringify(timeout)}`);
  return ms;
}

/** Returns the options for the tracer itself. */
export function tracerConfigOf({ tracer, tracerConfig, ...rest }: TraceConfig): Readonly<Record<string, unknown>> {
  if (tracer === undefined) return rest;
  return typeof tracerConfig === "object" && tracerConfig !== null ? (tracerConfig as Record<string, unknown>) : {};
}
