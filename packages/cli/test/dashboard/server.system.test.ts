/** Who may use the dashboard: only its own page, under the name of this machine, with the key. */
import { once } from "node:events";
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, it } from "vitest";
import { key, startFake } from "./fake.ts";

let fake: Awaited<ReturnType<typeof startFake>>;
beforeAll(async () => {
  fake = await startFake();
});
afterAll(() => fake?.stop());

const authorization = `Bearer ${key}`;

/** Sends headers that `fetch` doesn't allow programs to set. */
async function ask(path, { method = "GET", body = "", ...headers } = {}) {
  const { hostname, port } = new URL(fake.url);
  const asked = request({ hostname, port, path, method, headers });
  asked.end(body);
  const [response] = await once(asked, "response");
  return { status: response.statusCode, headers: response.headers, text: await text(response) };
}
const post = (path, body, headers = {}) =>
  ask(path, {
    method: "POST",
    authorization,
    body: typeof body === "string" ? body : JSON.stringify(body),
    ...headers,
  });

it("the dashboard serves its page to all local clients, with a strict content security policy", async () => {
  const { status, headers } = await ask("/");
  expect([status, headers["content-type"]]).toEqual([200, "text/html; charset=utf-8"]);
  expect(headers["content-security-policy"]).toMatch(/^default-src 'none'; script-src 'self';.*frame-ancestors 'none'/);
});

it.each([
  [421, { host: "page.example" }],
  [421, { host: "127.0.0.1.page.example:80", authorization }],
  [403, { origin: "http://page.example", authorization }],
  [403, { origin: "http://127.0.0.1:1", authorization }],
  [403, { "sec-fetch-site": "cross-site", authorization }],
  [401, {}],
  [401, { authorization: "Bearer secret-kez" }],
])("the dashboard answers %i to a wrong host, origin or token (%#)", async (expected, headers) => {
  for (const path of ["/api/rows", "/api/faults", "/anything"])
    expect((await ask(path, headers)).status).toBe(expected);
  expect((await post("/api/faults", { pod: "a" }, { authorization: "", ...headers })).status).toBe(expected);
  expect(fake.calls).toEqual([]);
});

it("the dashboard injects the fault that its page requests, or answers 409 with the reason", async () => {
  const wanted = { action: "pause", namespace: "shop", pod: "store-0", seconds: 5 };
  const { port } = new URL(fake.url);
  const own = { host: `localhost:${port}`, origin: `http://localhost:${port}`, "sec-fetch-site": "same-origin" };
  expect(await post("/api/faults", wanted, own)).toMatchObject({ status: 200, text: '{"name":"pause-1"}' });
  expect(fake.calls.splice(0)).toEqual([["pause", "shop", "store-0", 5]]);
  const refused = await post("/api/faults", { ...wanted, pod: "gone" });
  expect(refused).toMatchObject({ status: 409, text: '{"message":"There is no such pod."}' });
});

it("the dashboard refuses malformed requests", async () => {
  const nameless = { action: "kill", namespace: "shop", pod: "" };
  for (const body of ["{", "x".repeat(5_000), nameless]) expect((await post("/api/faults", body)).status).toBe(409);
  for (const body of [{}, { name: "" }]) expect((await post("/api/faults/end", body)).status).toBe(409);
  for (const path of ["/api/toString", "/../package.json", "//", "/api/faults/"]) {
    expect((await ask(path, { authorization })).status).toBe(404);
    expect((await post(path, {})).status).toBe(404);
  }
  expect(fake.calls).toEqual([]);
});
