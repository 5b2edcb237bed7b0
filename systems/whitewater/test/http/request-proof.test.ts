import { expect, it } from "vitest";
import { proofHeader, provenCall } from "../../src/http/request-proof.ts";

it("a proof holds for one request, with the members' secret, for five minutes", () => {
  const asked = { method: "GET", path: "/v1/log/end" };
  const request = { ...asked, headers: proofHeader(["secret"], asked, 1000) };
  const secrets = () => ["new", "secret"];
  expect(provenCall(secrets, request, 301_000)).toBeDefined();
  expect(provenCall(secrets, request, 301_001)).toBeUndefined();
  expect(provenCall(secrets, { ...request, path: "/v1/snapshot" }, 1000)).toBeUndefined();
  expect(provenCall(secrets, { ...request, headers: {} }, 1000)).toBeUndefined();
  for (const others of [[], ["other"]]) expect(provenCall(() => others, request, 1000)).toBeUndefined();
});

it("a proof holds only for the body that was signed", async () => {
  const asked = { method: "PUT", path: "/v1/restore/0123456789abcdef/0", body: "signed" };
  const headers = proofHeader(["secret"], asked, 0);
  const read = (text) => provenCall(() => ["secret"], { ...asked, headers, body: async () => text }, 0).body();
  expect(await read("signed")).toBe("signed");
  await expect(read("other")).rejects.toThrow("not the signed one");
});
