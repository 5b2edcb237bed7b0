/** Functions that inspect thrown values, and this package's error types. */

/** The message of whatever was thrown. */
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** `fetch` has the reason in the cause of its errors. */
export const reasonOf = (error: unknown): string =>
  error instanceof Error ? (error.cause instanceof Error ? error.cause : error).message : String(error);

/** The `code` of an error, such as ENOENT. */
export const codeOf = (error: unknown): string | undefined =>
  error instanceof Error && "code" in error && typeof error.code === "string" ? error.code : undefined;

/** Whether a write failed because the disk or the user's quota is full. */
export const isNoSpace = (error: unknown): boolean => codeOf(error) === "ENOSPC" || codeOf(error) === "EDQUOT";

/**
 * - `unreachable`: no complete response came in time. The server may have executed the call.
 * - `too-large`: the response exceeds the limit.
 * - `invalid`: the response is not JSON-RPC.
 * - `refused`: the server answered with an error, whose code is in `rpcCode`.
 */
export type JsonRpcErrorCode = "unreachable" | "too-large" | "invalid" | "refused";

interface JsonRpcErrorOptions extends ErrorOptions {
  readonly status?: number;
  readonly rpcCode?: number;
  readonly body?: string;
}

/** The message gives the reason, but not the server's address, which may contain an access key. */
export class JsonRpcError extends Error {
  override readonly name = "JsonRpcError";
  readonly code: JsonRpcErrorCode;
  /** The HTTP status, if there was a response. */
  readonly status: number | undefined;
  readonly rpcCode: number | undefined;
  /** The beginning of a response that is not JSON. */
  readonly body: string;

  constructor(code: JsonRpcErrorCode, message: string, options: JsonRpcErrorOptions = {}) {
    super(message, options);
    this.code = code;
    this.status = options.status;
    this.rpcCode = options.rpcCode;
    this.body = options.body ?? "";
  }
}

/** Why a thread has not answered. An exception in the thread is passed on as it is. */
export class ThreadError extends Error {
  override readonly name = "ThreadError";
  readonly code: "ended" | "stalled" | "aborted" | "failed";

  constructor(code: ThreadError["code"], message: string) {
    super(message);
    this.code = code;
  }
}

/** A backup, snapshot or scan was ended because it had `stalled`, or was filling the `disk`. The data is unharmed. */
export class ReaderError extends Error {
  override readonly name = "ReaderError";
  readonly code: "stalled" | "disk";

  constructor(code: ReaderError["code"], message: string) {
    super(message);
    this.code = code;
  }
}

/** What is wrong with a member's stored data. */
export interface Damage {
  /** The file, or the folder if no single file is to blame. */
  readonly file: string;
  /** A lower-case phrase. It is shown without authentication, so it names no key or value of a user. */
  readonly problem: string;
}

/** Stored data is not what was written. A package with error codes of its own gives this as the `cause`. */
export class DamageError extends Error {
  override readonly name = "DamageError";
  readonly code = "damaged";
  readonly damage: Damage;

  constructor(damage: Damage, options?: ErrorOptions) {
    super(`${damage.file} is damaged: ${damage.problem}.`, options);
    this.damage = damage;
  }
}

const MAX_CAUSES = 8;

/** The damage that an error or one of its causes reports. Doesn't test classes, which are lost between threads. */
export function damageIn(error: unknown): Damage | undefined {
  let cause = error as { readonly damage?: Damage; readonly cause?: unknown } | undefined;
  for (let depth = 0; cause && depth < MAX_CAUSES; depth++) {
    if (typeof cause.damage?.file === "string") return cause.damage;
    cause = cause.cause as typeof cause;
  }
  return undefined;
}
