import { type ServiceError, status } from "@grpc/grpc-js";
import { MezoError } from "../errors.ts";

/** What gRPC puts around the reason why it has no connection. */
const WRAPPING = /^No connection established\. Last error: (?:Error: )?|\.? Resolution note:\s*$/g;

/** The error of a failed call to the sidecar at this address. */
export function callError(cause: ServiceError | null, address: string): MezoError {
  // A broken connection and a sidecar that can't reach Ethereum have the same code, but only an answer has headers.
  const hasAnswered = cause?.code !== status.DEADLINE_EXCEEDED && cause?.metadata.get("content-type").length;
  const what = hasAnswered ? "reports" : "gave no answer";
  const reason = cause?.details.replace(WRAPPING, "");
  return new MezoError("unreachable", `The Ethereum sidecar at ${address} ${what}: ${reason}`, { cause });
}
