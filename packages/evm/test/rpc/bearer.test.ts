import { createHmac } from "node:crypto";
import { expect, it } from "vitest";
import { bearerGuard } from "../../src/rpc/server/bearer.ts";

const secret = new Uint8Array(32).fill(9);
const NOW = 1_700_000_000;
const encode = (part) => Buffer.from(JSON.stringify(part)).toString("base64url");

function answerTo(claims, { alg = "HS256", by = secret, scheme = "Bearer" } = {}) {
  const said = `${encode({ alg })}.${encode(claims)}`;
  const token = `${said}.${createHmac("sha256", by).update(said).digest("base64url")}`;
  return bearerGuard(secret, () => NOW * 1000)({ headers: { authorization: `${scheme} ${token}` } });
}

it("the JWT check accepts a token whose iat is within a minute of now", () => {
  for (const iat of [NOW - 59, NOW, NOW + 59]) expect(answerTo({ iat })).toBeUndefined();
  expect(answerTo({ iat: NOW, exp: NOW + 1 })).toBeUndefined();
});

it.each([
  ["a token issued over a minute ago", { iat: NOW - 61 }, {}, "stale token"],
  ["a token issued over a minute in the future", { iat: NOW + 61 }, {}, "future token"],
  ["a token without iat", {}, {}, "missing issued-at"],
  ["an expired token", { iat: NOW, exp: NOW - 1 }, {}, "token is expired"],
  ["a token signed with another secret", { iat: NOW }, { by: new Uint8Array(32) }, /not signed/],
  ["a token with alg none", { iat: NOW }, { alg: "none" }, /not signed/],
  ["the Basic scheme", { iat: NOW }, { scheme: "Basic" }, "missing token"],
  ["a token whose claims are null", null, {}, "missing issued-at"],
])("the JWT check refuses %s", (_, claims, how, message) => {
  expect(answerTo(claims, how)).toEqual({
    status: 401,
    message: typeof message === "string" ? message : expect.stringMatching(message),
  });
});

it("the JWT check refuses text that is not a token", () => {
  for (const authorization of [
    undefined,
    "",
    "Bearer",
    "Bearer a",
    "Bearer a.b.c",
    "Bearer ..",
    `Bearer ${"a".repeat(5000)}`,
  ])
    expect(bearerGuard(secret)({ headers: { authorization } })?.status).toBe(401);
});
