/** The errors of the cluster's network code. */

export type NetworkErrorCode =
  /** The arguments don't describe a valid network, for example because the second octet is outside 1-254. */
  | "InvalidNetwork"
  /** All networks 127.<net>.0.0/16 are claimed, or this machine has no unused loopback addresses. */
  | "NoNetworkFree"
  /** A server of the cluster could not listen on its own address. */
  | "CannotListen"
  /** The proxy's worker thread ended unexpectedly. */
  | "WorkerEnded"
  /** A pod's network namespace could not be set up, or has ended. */
  | "PodNetworkFailed"
  /** The internals of this Node.js release differ from those that the preload for pods modifies. */
  | "UnsupportedRuntime";

/** An error about addresses, listeners or the forwarding of traffic. The message says what to do. */
export class NetworkError extends Error {
  override readonly name = "NetworkError";
  readonly code: NetworkErrorCode;

  constructor(code: NetworkErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
  }
}

/** Looks like a system error of Node.js, for programs that check its `code`. Its `name` remains `Error`. */
export class SystemError extends Error {
  readonly code: string;
  readonly errno: number;
  readonly syscall: string;
  readonly hostname?: string;

  constructor(syscall: string, code: string, errno: number, hostname?: string, cause?: unknown) {
    super([syscall, code, hostname].filter(Boolean).join(" "), cause === undefined ? undefined : { cause });
    this.code = code;
    this.errno = errno;
    this.syscall = syscall;
    if (hostname !== undefined) this.hostname = hostname;
  }
}

/** The `code` of a system error, such as `EADDRINUSE`. Otherwise `""`. */
export const systemCode = (error: unknown): string =>
  error instanceof Error && "code" in error && typeof error.code === "string" ? error.code : "";
