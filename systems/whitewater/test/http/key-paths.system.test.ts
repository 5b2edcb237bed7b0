/** Keys that a URL parser would change, from the command's client to the store. */
import { expect, it, onTestFinished } from "vitest";
import { open, readResponse } from "../../src/cli/client.ts";
import { serveHttp } from "../../src/http/server.ts";
import { localKv } from "../kv/local-raft.ts";

/** Serves a follower's store that has these keys. */
async function follower(...keys: string[]) {
  const { kv, raft, status } = localKv();
  for (const key of keys) await kv.put({ key });
  status.role = "follower";
  const member = { kv, raft, auth: { servicesFor: async () => ({ kv }) } };
  const server = await serveHttp({
    host: "127.0.0.1",
    port: 0,
    limits: { maxConnections: 10, maxRequests: 10, maxBodyBytes: 1024, requestMs: 60_000 },
    guard: () => undefined,
    context: { member: () => member, leaderAddress: () => "leader.invalid" },
  });
  onTestFinished(() => server.stop());
  const endpoint = `127.0.0.1:${server.port}`;
  return {
    del: async (rest: string) =>
      readResponse(endpoint, await open({ timeoutMs: 0 }, endpoint, { method: "DELETE", path: `/v1/kv/${rest}` })),
    keys: async () => (await kv.range({ key: "\0", rangeEnd: "\0" })).kvs.map(({ key }) => key),
  };
}

const CHANGED_BY_URLS = [".", "..", "%2e", "a/.", "b/..", "a\\"];

it.each(
  CHANGED_BY_URLS.flatMap((key) => [
    [key, "prefix"],
    [key, "prefix&redirect"],
  ]),
)("DELETE of %s?%s deletes only the keys with that prefix", async (prefix, query) => {
  const { del, keys } = await follower(`${decodeURIComponent(prefix)}x`, "a/b");
  expect((await del(`${prefix}?${query}`)).status).toBe(200);
  expect(await keys()).toEqual(["a/b"]);
});

it.each(["a/b", ".a", "...", "a%2F..", "{a}"])("a follower redirects a request for %s as it came", async (key) => {
  const { status, headers } = await (await follower()).del(`${key}?redirect`);
  expect([status, headers.location]).toEqual([307, `http://leader.invalid/v1/kv/${key}?redirect`]);
});

it.each([
  ["a%80", ["a\x90", "a\xc3\xa9", "a\xf0"]],
  ["a%FF", []],
  ["a%C3%A9", ["a\xc3\xa9", "a\xf0"]],
])("a range with ?end=%s ends at exactly these bytes", async (end, left) => {
  const { del, keys } = await follower("a", "a\x90", "a\xc3\xa9", "a\xf0");
  await del(`a?end=${end}`);
  expect(await keys()).toEqual(left);
});

it.each([
  ["?prefix", 400, ["a"]],
  ["?prefix=true&encoding=base64", 400, ["a"]],
  ["?prefix&all", 200, []],
  ["%00?end=%00", 200, []],
])("DELETE of %s deletes all keys only if it says so", async (rest, status, left) => {
  const { del, keys } = await follower("a");
  expect([(await del(rest)).status, await keys()]).toEqual([status, left]);
});
