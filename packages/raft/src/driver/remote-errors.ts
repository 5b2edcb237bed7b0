/** Carries a RaftError from one member to another, by sending its code in front of its message. */
import { messageOf } from "@coracle/base";
import { WireError } from "@coracle/wire";
import { RaftError, type RaftErrorCode } from "../errors.ts";

const CODES: ReadonlySet<string> = new Set<RaftErrorCode>([
  "busy",
  "no-leader",
  "overloaded",
  "disk-full",
  "too-large",
  "unsafe",
  "not-transferred",
  "removed",
  "stopped",
  "indeterminate",
  "invalid",
  "failed",
]);

/** The error that a request handler rejects with, so that the caller gets the same RaftError. */
export const toWireError = (error: unknown): WireError =>
  error instanceof RaftError
    ? new WireError("remote", `${error.code}: ${error.message}`)
    : new WireError("remote", messageOf(error));

/** `lost` is the code to use if the connection failed, so that nobody knows what the other side did. */
export function fromWireError(error: unknown, lost: RaftErrorCode): RaftError {
  if (error instanceof RaftError) return error;
  const message = messageOf(error);
  const [, code = "", text = ""] = /^([a-z-]+): (.*)$/s.exec(message) ?? [];
  if (error instanceof WireError && error.code === "remote" && CODES.has(code))
    return new RaftError(code as RaftErrorCode, text);
  return new RaftError(lost, message, { cause: error });
}
