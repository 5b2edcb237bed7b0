/**
 * Pages of other sites, in a real browser on a machine that can reach a member. They must be able neither to read nor
 * to write.
 */
import { createServer, request } from "node:http";
import { CHROMIUM_ARGS, program, tempDir } from "@coracle/testing";
import { chromium } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { sendRequest } from "../../src/cli/client.ts";
import type { MemberProcess } from "../../src/testing/process-group.ts";
import { processGroup } from "../process-group.ts";

const executablePath = program("chromium");
const dir = tempDir(beforeAll, afterAll);
const group = processGroup({ dir, size: 1, env: { ALLOWED_ORIGINS: "http://friend.test" } });
let member: MemberProcess;

beforeAll(async () => {
  await group.startAll(1);
  member = group.members[0];
  await sendRequest(target(), { method: "PUT", path: "/v1/kv/secret", body: "treasure" });
}, 60_000);
afterAll(() => group[Symbol.asyncDispose]());
const target = () => ({ endpoints: group.endpoints, timeoutMs: 10_000 });

/** Resolves with the status of a request whose headers `fetch` would not allow. */
const statusWith = (path, headers, method = "GET") =>
  new Promise((resolve, reject) => {
    const [host, port] = member.address.split(":");
    request({ host, port, path, method, headers }, (response) => resolve(response.resume().statusCode))
      .on("error", reject)
      .end();
  });

describe("the Host and Origin check", () => {
  it.each([
    ["127.0.0.1:8090", 200],
    ["localhost:8090", 200],
    ["[::1]:8090", 200],
    ["w-0", 200],
    ["w-0.w-headless", 200],
    ["whitewater-service.default.svc.cluster.local:8090", 200],
    ["page.example:8090", 421],
  ])("answers the host %s with %i", async (host, status) => {
    expect(await statusWith("/v1/kv/secret", { host })).toBe(status);
  });

  it("accepts any Host on the peer routes, but no request with an Origin", async () => {
    const members = { host: "db1.example:8090" };
    expect(await statusWith("/peer/membership", members, "POST")).toBe(400);
    expect(await statusWith("/peer/membership", { ...members, origin: "http://db1.example:8090" }, "POST")).toBe(403);
    const upgrade = { connection: "upgrade", upgrade: "whitewater-raft", origin: "http://page.example" };
    expect(await statusWith("/peer/raft", upgrade)).toBe(403);
  });

  it("accepts only the origins that the operator lists", async () => {
    expect(await statusWith("/v1/kv/secret", { origin: "http://friend.test" })).toBe(200);
    expect(await statusWith("/v1/kv/secret", { origin: "http://other.test" })).toBe(403);
  });
});

/**
 * Runs inside a page, and tries everything that a page could: reads, writes that need no preflight request, a form, and
 * etcd's port.
 */
async function attempts([http, etcd]) {
  const said = [];
  const attempt = (url, options) =>
    fetch(url, options).then(
      async (answer) => said.push(await answer.text()),
      () => undefined,
    );
  const member = JSON.stringify({ name: "page", address: "page.example:80" });
  await attempt(`http://${http}/v1/kv/secret`);
  await attempt(`http://${http}/v1/snapshot`);
  for (const mode of ["cors", "no-cors"] as const)
    await attempt(`http://${http}/v1/members`, { method: "POST", mode, body: member });
  await attempt(`http://${http}/v1/kv/secret`, { method: "PUT", body: "stolen" });
  await attempt(`http://${http}/v1/kv/secret`, { method: "DELETE" });
  for (const path of ["/etcdserverpb.KV/Put", "/v3/kv/put", "/metrics"])
    await attempt(`http://${etcd}${path}`, { method: "POST", mode: "no-cors", body: "x" });
  return said.join("\n");
}

describe.skipIf(!executablePath)("a page of another origin", () => {
  it("can neither read nor write, directly or by DNS rebinding", async () => {
    const server = createServer((_, response) => response.setHeader("content-type", "text/html").end("<p>a page"));
    await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
    const browser = await chromium.launch({ executablePath, args: CHROMIUM_ARGS });
    try {
      const page = await browser.newPage();
      await page.goto(`http://page.example:${server.address().port}/`);
      const said = await page.evaluate(attempts, [member.address, member.etcdAddress]);
      const port = member.address.split(":")[1];
      const borrowed = await page.goto(`http://page.example:${port}/v1/kv/secret`);
      expect(borrowed.status()).toBe(421);
      const saidThere = await page.evaluate(attempts, [`page.example:${port}`, member.etcdAddress]);
      expect(saidThere).toContain("ALLOWED_HOSTS");
      expect(said + saidThere + (await borrowed.text())).not.toMatch(/treasure|WHITEWATER-1/);
    } finally {
      await browser.close();
      server.close();
    }
    const { body } = await sendRequest(target(), { path: "/v1/kv/secret?raw" });
    expect(String(body)).toBe("treasure");
    expect((await group.status()).members.map(({ name }) => name)).toEqual(["w-0"]);
  }, 60_000);
});
