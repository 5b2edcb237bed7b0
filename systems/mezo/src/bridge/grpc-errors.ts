/** Converts errors to gRPC's status in the sidecar, and back in its clients. */

import { type handleUnaryCall, type ServiceError, status } from "@grpc/grpc-js";
import { codeOf, MezoError, messageOf } from "../errors.ts";

/** What gRPC puts around the reason why it has no connection. */
const WRAPPING = /^No connection established\. Last error: (?:Error: )?|\.? Resolution note:\s*$/g;
/** The timestamp or durations that gRPC appends. With them every error would differ, and be logged as a new one. */
const TIMES = / \(\d{4}-[\d-]+T[\d:.]+Z\)$|(?<=^Deadline exceeded) after .*$/;

export function callError(cause: ServiceError | null, address: string): MezoError {
  // A broken connection and a sidecar that can't reach Ethereum have the same code, but only an answer has headers.
  const hasAnswered = cause?.code !== status.DEADLINE_EXCEEDED && cause?.metadata.get("content-type").length;
  const verb = hasAnswered ? "reports" : "gave no answer";
  const reason = cause?.details.replace(WRAPPING, "").replace(TIMES, "");
  return new MezoError("unreachable", `The Ethereum sidecar at ${address} ${verb}: ${reason}`, { cause });
}

/** Reports failures of requests to Ethereum to the validator, which tries again. */
export const unaryHandler =
  <Request, Response>(work: (request: Request) => Promise<Response>): handleUnaryCall<Request, Response> =>
  async ({ request }, answer) => {
    try {
      answer(null, await work(request));
    } catch (error) {
      const code = codeOf(error) === "invalid" ? status.INVALID_ARGUMENT : status.UNAVAILABLE;
      answer({ code, details: messageOf(error) });
    }
  };
