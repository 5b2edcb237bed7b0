/** Answers and errors of the JSON gateway, in the format of grpc-gateway. */

import { type Chunks, jsonChunks, PAUSE } from "../../proto/chunked.ts";
import { toJson } from "../../proto/json.ts";
import type { Message } from "../../proto/message.ts";
import { grpc } from "../../refusals.ts";
import type { LargeResponse } from "../large-response.ts";

/** The HTTP status for each gRPC status. All others become 500. */
const httpStatus: Readonly<Record<number, number>> = {
  [grpc.ok]: 200,
  [grpc.canceled]: 408,
  [grpc.invalid]: 400,
  [grpc.deadline]: 504,
  [grpc.notFound]: 404,
  [grpc.exists]: 409,
  [grpc.denied]: 403,
  [grpc.exhausted]: 429,
  [grpc.precondition]: 400,
  [grpc.aborted]: 409,
  [grpc.outOfRange]: 400,
  [grpc.unimplemented]: 501,
  [grpc.unavailable]: 503,
  [grpc.unauthenticated]: 401,
};

export const httpStatusFor = (code: number): number => httpStatus[code] ?? 500;

/** Clients of etcd 3.5 and earlier read `error`, later ones `message`. */
export const errorJson = (code: number, message: string): string => JSON.stringify({ error: message, code, message });

/** An error in the middle of a stream, after the HTTP status has been sent. */
export const streamErrorJson = (code: number, message: string): string =>
  JSON.stringify({ error: { grpc_code: code, http_code: httpStatusFor(code), message, code } });

export const messageJson = (type: Message<unknown>, message: Buffer): string =>
  JSON.stringify(toJson(type, type.decode(message) as Readonly<Record<string, unknown>>));

/** The messages of a stream are lines, each an object with the field `result`. */
export function* jsonChunksOf({ type, messages }: LargeResponse, isStream: boolean): Chunks {
  for (const draft of messages) {
    if (draft === undefined) {
      yield PAUSE;
      continue;
    }
    if (isStream) yield Buffer.from('{"result":');
    yield* jsonChunks(type, draft);
    if (isStream) yield Buffer.from("}\n");
  }
}
