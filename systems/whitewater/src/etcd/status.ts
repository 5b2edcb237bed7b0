import { WhitewaterError } from "../errors.ts";
import { grpc, isRefusal, refusals } from "../refusals.ts";

export interface Status {
  readonly code: number;
  readonly message: string;
}

/**
 * Returns gRPC's status for an error. For errors that are not ours it says only that something failed, because their
 * text may contain what the client must not see.
 */
export function statusOf(error: unknown): Status {
  if (!(error instanceof WhitewaterError)) return { code: grpc.internal, message: "whitewater: internal error" };
  const code = isRefusal(error.code) ? refusals[error.code][0] : grpc.unknown;
  return { code, message: error.message };
}
