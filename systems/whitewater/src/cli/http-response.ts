/** The command line's view of an HTTP response, and its conversion to an error. */
import type { IncomingMessage } from "node:http";
import { WhitewaterError, type WhitewaterErrorCode } from "../errors.ts";

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingMessage["headers"];
  readonly body: Buffer;
}

/** What to do about an error, for errors whose message does not say it. */
const advice: Readonly<Record<string, string>> = { "user-empty": "; --user NAME says who asks" };

/** Makes an error from a refusal, with the server's own message. */
export function responseError({ status, body }: Pick<HttpResponse, "status" | "body">): WhitewaterError {
  const text = body.toString();
  try {
    const { error } = JSON.parse(text) as { error: { code: WhitewaterErrorCode; message: string } };
    return new WhitewaterError(error.code, error.message + (advice[error.code] ?? ""));
  } catch {
    return new WhitewaterError("refused", `The server answered ${status}: ${text.slice(0, 200)}`);
  }
}
