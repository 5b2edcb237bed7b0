/** The token for the next page of a list: the version that the list shows, and the last key that was returned. */
import { badRequest } from "../resources/errors.ts";

export interface Continuation {
  readonly version: number;
  /** The last key returned, as `namespace/name`. The next page begins after it. */
  readonly after: string;
}

export const encodeContinue = ({ version, after }: Continuation): string =>
  Buffer.from(JSON.stringify({ v: "meta.k8s.io/v1", rv: version, start: after })).toString("base64url");

/** Throws BadRequest if `encodeContinue` did not make the token. */
export function decodeContinue(token: string): Continuation {
  try {
    const { rv, start } = JSON.parse(Buffer.from(token, "base64url").toString());
    if (Number.isSafeInteger(rv) && typeof start === "string") return { version: rv, after: start };
  } catch {
    // The token is invalid; refuse it below.
  }
  throw badRequest("continue key is not valid");
}
