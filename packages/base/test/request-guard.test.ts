import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { requestGuard } from "../src/request-guard.ts";

const env = { POD_NAMESPACE: "shop", SERVICE_NAME: "store.shop.svc.cluster.local" };
const query = (headers, { method = "GET", ...options } = {}) =>
  requestGuard({ env, ...options })({ method, headers })?.status;

describe("the Host header", () => {
  test.each([
    "127.0.0.1:8080",
    "[::1]:8080",
    "[fe80::1]",
    "10.0.0.7",
    "localhost:8080",
    "LOCALHOST.",
    "store",
    "store.shop",
    "store-0.store:80",
    "store.shop.svc",
    "store-0.store.shop.svc.cluster.local:8080",
    "host.docker.internal",
  ])("%s is served", (host) => {
    expect(query({ host })).toBeUndefined();
  });

  test.each([
    "evil.example:8080",
    "127.0.0.1.evil.example",
    "localhost.evil.example",
    "store.shop.example",
    "1.2.3.4.5",
  ])("%s is refused", (host) => {
    expect(query({ host })).toBe(421);
  });

  test("an unknown host gets 421 with a message that names ALLOWED_HOSTS", () => {
    const refusal = requestGuard({ env })({ headers: { host: "shop.example.com:80" } });
    expect(refusal).toEqual({
      status: 421,
      message: 'this server does not answer to the name "shop.example.com"; add it to ALLOWED_HOSTS if it should',
    });
  });

  test.each([
    "shop.example.com",
    " SHOP.example.com. , x",
    "https://shop.example.com:443/",
    ".example.com",
    "*.example.com",
    "*",
  ])("ALLOWED_HOSTS=%s allows shop.example.com", (ALLOWED_HOSTS) => {
    expect(query({ host: "shop.example.com:8080" }, { env: { ALLOWED_HOSTS } })).toBeUndefined();
    expect(query({ host: "shopxexample.com" }, { env: { ALLOWED_HOSTS } })).toBe(
      ALLOWED_HOSTS === "*" ? undefined : 421,
    );
  });

  test("is read from :authority in HTTP/2", () => {
    expect(query({ ":authority": "evil.example" })).toBe(421);
  });
});

describe("the Origin header", () => {
  const host = "127.0.0.1:8080";

  test.each([
    ["a program", {}],
    ["the server's own page", { origin: "http://127.0.0.1:8080", "sec-fetch-site": "same-origin" }],
    [
      "its own page behind a proxy with another name",
      { origin: "https://shop.example.com", "sec-fetch-site": "same-origin" },
    ],
    ["an address that was typed", { "sec-fetch-site": "none" }],
    [
      "a link on another site",
      { "sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate", "sec-fetch-dest": "document" },
    ],
  ])("%s is served", (_, headers) => {
    expect(query({ host, ...headers })).toBeUndefined();
  });

  test.each([
    ["another site", { origin: "https://evil.example" }],
    ["another port of this machine", { origin: "http://127.0.0.1:3000" }],
    ["a sandboxed frame or a file", { origin: "null" }],
    [
      "an image on another site",
      { "sec-fetch-site": "cross-site", "sec-fetch-mode": "no-cors", "sec-fetch-dest": "image" },
    ],
    [
      "a frame on another port",
      { "sec-fetch-site": "same-site", "sec-fetch-mode": "navigate", "sec-fetch-dest": "iframe" },
    ],
  ])("%s is refused", (_, headers) => {
    expect(query({ host, ...headers })).toBe(403);
  });

  test("the port that a scheme implies may be left out", () => {
    expect(query({ host: "localhost", origin: "http://localhost:80" })).toBeUndefined();
    expect(query({ host: "localhost:443", origin: "https://localhost" })).toBeUndefined();
    expect(query({ host: "localhost:443", origin: "http://localhost" })).toBe(403);
  });

  test.each(["https://shop.example.com/", "*"])("ALLOWED_ORIGINS=%s allows the origin", (ALLOWED_ORIGINS) => {
    expect(query({ host, origin: "https://shop.example.com" }, { env: { ALLOWED_ORIGINS } })).toBeUndefined();
  });
});

describe("a POST without an Origin header", () => {
  const old = { host: "localhost", "user-agent": "Mozilla/5.0", "content-length": "5" };

  test.each([
    "text/plain",
    "application/x-www-form-urlencoded; charset=utf-8",
    "multipart/form-data; boundary=x",
    undefined,
  ])("gets 415 if a browser sends Content-Type %s", (type) => {
    expect(query({ ...old, "content-type": type }, { method: "POST" })).toBe(415);
  });

  test("is served if a browser sends application/json, or curl sends a form", () => {
    expect(query({ ...old, "content-type": "application/json" }, { method: "POST" })).toBeUndefined();
    const form = "application/x-www-form-urlencoded";
    expect(
      query({ host: "localhost", "user-agent": "curl/8", "content-type": form }, { method: "POST" }),
    ).toBeUndefined();
  });
});

test("a public DNS name that is not in ALLOWED_HOSTS gets 421", async () => {
  const label = fc.stringMatching(/^[a-z0-9]{1,12}$/);
  await fc.assert(
    fc.property(
      fc.array(label, { minLength: 1, maxLength: 4 }),
      fc.constantFrom("com", "dev", "app", "io"),
      (labels, top) => {
        expect(query({ host: `${labels.join(".")}.${top}` })).toBe(421);
      },
    ),
  );
});
