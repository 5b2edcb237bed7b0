/** Pages of other sites, in a real browser too, must not be able to use a node that the browser can reach. */
import { once } from "node:events";
import { createServer, request } from "node:http";
import { CHROMIUM_ARGS, program } from "@coracle/testing";
import { type Browser, chromium } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { fakeBackend, someAddress } from "./support/fake-backend.ts";
import { adminKey, startWeb } from "./support/server.ts";

/** Sends a request with headers that `fetch` doesn't allow programs to set. */
async function ask(web, path, headers, body) {
  const asked = request(web.url + path, {
    method: body === undefined ? "GET" : "POST",
    headers: { ...headers, ...(body !== undefined && { "content-type": "application/json" }) },
  });
  asked.end(body);
  const [response] = await once(asked, "response");
  response.resume();
  return response.statusCode;
}
const payment = JSON.stringify({ from_address: someAddress, to_address: someAddress, amount: 1000 });
const named = { host: "chain.example.com" };
const key = { "x-api-key": adminKey };

describe("a public host name in the Host header", () => {
  it("is accepted outside Kubernetes only if it is in allowedHosts", async () => {
    const web = await startWeb();
    for (const path of ["/", "/api/v1/blockchain", "/api/v1/events", "/api/health/ready"])
      expect([path, await ask(web, path, named)]).toEqual([path, 421]);
    expect(await ask(web, "/api/admin/peers", { ...named, ...key })).toBe(421);
    const listed = await startWeb({ settings: { allowedHosts: ["chain.example.com"] } });
    expect(await ask(listed, "/api/v1/blockchain", named)).toBe(200);
    expect(await ask(listed, "/api/admin/peers", { ...named, ...key })).toBe(200);
  });

  it("is accepted in Kubernetes while none is listed, except for spending without a key", async () => {
    const pod = await startWeb({ settings: { allowsAnyHost: true, openSpending: true } });
    expect(await ask(pod, "/api/v1/blockchain", named)).toBe(200);
    expect(await ask(pod, "/api/admin/peers", { ...named, ...key })).toBe(200);
    expect(await ask(pod, "/api/v1/transactions", named, payment)).toBe(421);
    expect(await ask(pod, "/api/v1/transactions", {}, payment)).toBe(201);
    const listed = await startWeb({ settings: { allowsAnyHost: true, allowedHosts: ["chain.example.com"] } });
    expect(await ask(listed, "/api/v1/blockchain", { host: "other.example.com" })).toBe(421);
  });
});

const executablePath = program("chromium");

describe.skipIf(!executablePath)("in a browser, a page of another site", () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await chromium.launch({ executablePath, args: CHROMIUM_ARGS });
  });
  afterAll(() => browser?.close());

  /** Tries to send a payment from the page, in every way that a page has. */
  const attempts = async (page, target) => {
    await page.evaluate(
      async ([url, body]) => {
        const headers = { "content-type": "application/json" };
        const ways = [{ headers }, { mode: "no-cors" }, { mode: "no-cors", headers: { "content-type": "text/plain" } }];
        for (const way of ways) await fetch(url, { method: "POST", body, ...way }).catch(() => undefined);
      },
      [`${target}/api/v1/transactions`, payment],
    );
  };

  /** The worst case: a server that asks for no key. `calls` records every payment that got through. */
  async function unguarded() {
    const backend = fakeBackend();
    const web = await startWeb({ backend, settings: { openSpending: true } });
    const page = await browser.newPage();
    onTestFinished(() => page.close());
    return { web, page, calls: backend.calls };
  }

  it("can't pay cross-origin (CSRF), while the node's own page can", async () => {
    const { web, page, calls } = await unguarded();
    const site = createServer((_, response) => response.setHeader("content-type", "text/html").end("<p>a page"));
    site.listen(0, "127.0.0.1");
    await once(site, "listening");
    onTestFinished(() => site.close());
    await page.goto(`http://127.0.0.1:${site.address().port}/`);
    await attempts(page, web.url);
    expect(calls).toEqual([]);
    await page.goto(`${web.url}/api/health`);
    await attempts(page, web.url);
    expect(calls).toEqual([expect.stringContaining("send")]);
  }, 60_000);

  it("can't pay through DNS rebinding", async () => {
    const { web, page, calls } = await unguarded();
    const site = `http://strange.example:${web.web.port}`;
    // The browser shows the refusal as a page of this name. It has the same origin as a page that was loaded before the
    // name changed its address.
    expect((await page.goto(`${site}/`)).status()).toBe(421);
    const status = await page.evaluate(
      async (body) =>
        (await fetch("/api/v1/transactions", { method: "POST", body, headers: { "content-type": "application/json" } }))
          .status,
      payment,
    );
    expect([status, calls]).toEqual([421, []]);
    expect(await page.evaluate(async () => (await fetch("/api/v1/wallet/addresses")).status)).toBe(421);
  }, 60_000);
});
