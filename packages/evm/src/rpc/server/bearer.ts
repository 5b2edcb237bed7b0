/** JWT authentication as in Ethereum's Engine API: HS256, with `iat` within a minute of the current time. */
import { createHmac, timingSafeEqual } from "node:crypto";
import type { RequestGuard } from "./access.ts";

const MAX_CLOCK_SKEW_SECONDS = 60;

/** Refuses requests without a valid token, with status 401 and geth's text. `now` is in milliseconds since 1970. */
export const bearerGuard =
  (secret: Uint8Array, now: () => number = Date.now): RequestGuard =>
  ({ headers }) => {
    const message = tokenErrorOf(headers.authorization, secret, now() / 1000);
    return message === undefined ? undefined : { status: 401, message };
  };

function tokenErrorOf(authorization: string | undefined, secret: Uint8Array, now: number): string | undefined {
  const [, token] = /^Bearer (\S{1,4096})$/.exec(authorization ?? "") ?? [];
  if (token === undefined) return "missing token";
  const [header = "", claims = "", signature = ""] = token.split(".");
  const expected = createHmac("sha256", secret).update(`${header}.${claims}`).digest();
  const given = Buffer.from(signature, "base64url");
  const isSigned = given.length === expected.length && timingSafeEqual(given, expected);
  if (!isSigned || decodePart(header)?.alg !== "HS256")
    return "token is not signed with HS256 and this server's secret";
  const { iat, exp } = decodePart(claims) ?? {};
  if (typeof exp === "number" && exp < now) return "token is expired";
  if (typeof iat !== "number") return "missing issued-at";
  if (now - iat > MAX_CLOCK_SKEW_SECONDS) return "stale token";
  return iat - now > MAX_CLOCK_SKEW_SECONDS ? "future token" : undefined;
}

function decodePart(part: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(Buffer.from(part, "base64url").toString("utf8"));
    return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}
