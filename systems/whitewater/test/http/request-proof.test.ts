import { expect, it } from "vitest";
import { hasProof, proofHeader } from "../../src/http/request-proof.ts";

it("a proof holds for one request, with the members' secret, for five minutes", () => {
  const asked = { method: "GET", path: "/v1/log/end" };
  const request = { ...asked, headers: proofHeader(["secret"], asked, 1000) };
  const secrets = () => ["new", "secret"];
  expect(hasProof(secrets, request, 301_000)).toBe(true);
  expect(hasProof(secrets, request, 301_001)).toBe(false);
  expect(hasProof(secrets, { ...request, path: "/v1/snapshot" }, 1000)).toBe(false);
  expect(hasProof(secrets, { ...request, headers: {} }, 1000)).toBe(false);
  for (const others of [[], ["other"]]) expect(hasProof(() => others, request, 1000)).toBe(false);
});
