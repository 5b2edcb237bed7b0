/** Translates Raft's errors to etcd's messages. */
import { RaftError, type RaftErrorCode } from "@coracle/raft";
import { WhitewaterError } from "../errors.ts";
import { type Refusal, refuse } from "../refusals.ts";

const refusalByRaftCode: Readonly<Partial<Record<RaftErrorCode, Refusal>>> = {
  "no-leader": "no-leader",
  overloaded: "too-many-requests",
  "too-large": "request-too-large",
  removed: "stopped",
  stopped: "stopped",
  indeterminate: "timeout",
  lagging: "timeout",
  unsafe: "unhealthy",
  busy: "too-many-requests",
  "not-transferred": "timeout",
};

/** Returns the error to send to the client, whatever was thrown. */
export function toClientError(cause: unknown): WhitewaterError {
  if (cause instanceof WhitewaterError) return cause;
  if (cause instanceof RaftError) return refuse(refusalByRaftCode[cause.code] ?? "unhealthy", { cause });
  if (cause instanceof Error && cause.name === "AbortError") return refuse("canceled", { cause });
  return refuse("unhealthy", { cause });
}

export function throwClientError(cause: unknown): never {
  throw toClientError(cause);
}
