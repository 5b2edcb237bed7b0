/**
 * What can go wrong between peers, and what to do: `unreachable` (no connection now; retry later), `refused` (the other
 * side will never accept this one: wrong protocol, cluster or identity; fix the configuration), `protocol` (invalid
 * bytes; the connection was closed), `too-large` (send less at once), `overloaded` (a limit was reached; retry later),
 * `timeout`, `aborted` (by the caller or the other side), `remote` (the handler there failed; `message` is its reason),
 * `closed`.
 */
export type WireErrorCode =
  "unreachable" | "refused" | "protocol" | "too-large" | "overloaded" | "timeout" | "aborted" | "remote" | "closed";

export class WireError extends Error {
  override readonly name = "WireError";
  readonly code: WireErrorCode;

  constructor(code: WireErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
