/**
 * Decides who may use the dashboard. Everybody on this machine can connect to it, and so can every page in the user's
 * browser. So requests need the token of the address that the command printed, and must come from the dashboard itself.
 */
import { createHash, randomBytes, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";

export interface Refusal {
  readonly status: 401 | 403 | 421;
  readonly message: string;
}

/** Accepting only these Host headers prevents DNS rebinding. */
const LOOPBACK_HOST = /^(127\.0\.0\.1|localhost|\[::1\])(:\d{1,5})?$/;

export const createToken = (): string => randomBytes(24).toString("base64url");

/** For all requests. Undefined if the request may pass. */
export const checkHost = ({ host = "" }: IncomingHttpHeaders): Refusal | undefined =>
  LOOPBACK_HOST.test(host)
    ? undefined
    : { status: 421, message: "The dashboard only answers to 127.0.0.1 and localhost." };

/** For all requests except those for the page's static files. */
export function checkOriginAndToken(headers: IncomingHttpHeaders, token: string): Refusal | undefined {
  const { origin, host, authorization = "", "sec-fetch-site": site = "same-origin" } = headers;
  if (site !== "same-origin" || (origin !== undefined && origin !== `http://${host}`))
    return { status: 403, message: "Only the dashboard's own page may do this." };
  if (!equalsInConstantTime(authorization, `Bearer ${token}`))
    return { status: 401, message: "Open the address that the coracle command has printed: it contains the key." };
  return undefined;
}

function equalsInConstantTime(one: string, other: string): boolean {
  const digest = (text: string): Buffer => createHash("sha256").update(text).digest();
  return timingSafeEqual(digest(one), digest(other));
}
