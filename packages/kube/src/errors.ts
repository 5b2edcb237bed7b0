import { messageOf } from "@coracle/base";

/**
 * What went wrong, grouped by what to do about it:
 * - `not-found`, `already-exists`, `conflict` (read again, then retry), `gone` (list again), `invalid`, `bad-request`,
 *   `forbidden`, `unauthorized`, `too-many-requests`, `server`: the API server answered, so a write was certainly not
 *   applied, except that after `server` (a 5xx) it may have been.
 * - `unreachable`, `timeout`, `aborted`, `protocol`: there was no usable answer. A write may or may not have been
 *   applied: read before you do anything else.
 * - `config`: no cluster is configured, or its configuration can't be used.
 */
export type KubeErrorCode =
  | "bad-request"
  | "unauthorized"
  | "forbidden"
  | "not-found"
  | "already-exists"
  | "conflict"
  | "gone"
  | "invalid"
  | "too-many-requests"
  | "server"
  | "unreachable"
  | "timeout"
  | "aborted"
  | "protocol"
  | "config";

export interface KubeErrorDetails {
  /** HTTP status of the answer. */
  readonly status?: number;
  /** `reason` of the Kubernetes Status. */
  readonly reason?: string;
  readonly retryAfterSeconds?: number;
  readonly cause?: unknown;
}

export class KubeError extends Error {
  override readonly name = "KubeError";
  readonly code: KubeErrorCode;
  readonly status: number | undefined;
  readonly reason: string | undefined;
  readonly retryAfterSeconds: number | undefined;

  constructor(code: KubeErrorCode, message: string, details: KubeErrorDetails = {}) {
    super(message, { cause: details.cause });
    this.code = code;
    this.status = details.status;
    this.reason = details.reason;
    this.retryAfterSeconds = details.retryAfterSeconds;
  }
}

/** Whether `error` is a `KubeError` with one of `codes`, or any `KubeError` if no codes are given. */
export const isKubeError = (error: unknown, ...codes: KubeErrorCode[]): error is KubeError =>
  error instanceof KubeError && (codes.length === 0 || codes.includes(error.code));

/** The parts of a Kubernetes `Status` that matter here. None of them can be trusted to be valid. */
interface StatusBody {
  readonly message?: string;
  readonly reason?: string;
  readonly code?: number;
  readonly details?: { readonly retryAfterSeconds?: number; readonly causes?: unknown };
}

const codeByReason: Readonly<Record<string, KubeErrorCode>> = {
  AlreadyExists: "already-exists",
  Conflict: "conflict",
  Expired: "gone",
  Gone: "gone",
};

const codeByStatus: Readonly<Record<number, KubeErrorCode>> = {
  400: "bad-request",
  401: "unauthorized",
  403: "forbidden",
  404: "not-found",
  409: "conflict",
  410: "gone",
  422: "invalid",
  429: "too-many-requests",
};

const codeOf = (status: number, reason: string | undefined): KubeErrorCode =>
  (reason !== undefined ? codeByReason[reason] : undefined) ??
  codeByStatus[status] ??
  (status >= 500 ? "server" : "bad-request");

/** Whether the server has not reached the requested version, as after a restore of its state. Only a new list helps. */
const isVersionTooLarge = ({ details }: StatusBody): boolean =>
  Array.isArray(details?.causes) && details.causes.some((cause) => cause?.reason === "ResourceVersionTooLarge");

/** Makes the error for a failing HTTP status, or for a watch's `ERROR` event, which has no `status`. */
export function errorFromStatus(operation: string, body: unknown, status?: number, retryAfter?: number): KubeError {
  const parsed: StatusBody = typeof body === "object" && body !== null ? body : {};
  const code = status ?? (typeof parsed.code === "number" ? parsed.code : 500);
  const text = typeof body === "string" ? body.slice(0, 200) : parsed.message;
  const retryAfterSeconds = retryAfter ?? parsed.details?.retryAfterSeconds;
  const kind = isVersionTooLarge(parsed) ? "gone" : codeOf(code, parsed.reason);
  return new KubeError(kind, `${operation}: ${text || `HTTP ${code}`}`, {
    status: code,
    ...(parsed.reason !== undefined && { reason: parsed.reason }),
    ...(retryAfterSeconds !== undefined && { retryAfterSeconds }),
  });
}

/** Makes the error for a connection that failed. */
export function errorFromConnection(operation: string, cause: unknown): KubeError {
  if (cause instanceof KubeError) return cause;
  const text = messageOf(cause);
  return new KubeError("unreachable", `${operation}: the API server can't be reached: ${text}`, { cause });
}

/** For `catch`: turns "not found" into undefined, and throws any other error again. */
export const ifFound = (error: unknown): undefined => {
  if (!isKubeError(error, "not-found")) throw error;
};

/** For `catch` after `create`: ignores that the object exists already, and throws any other error again. */
export const ignoreExisting = (error: unknown): undefined => {
  if (!isKubeError(error, "already-exists") && !isKubeError(error, "conflict")) throw error;
};

/** The shards can't be scaled as requested. Nothing was changed. */
export class ShardsError extends Error {
  override readonly name = "ShardsError";
}
