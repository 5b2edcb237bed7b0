/** The web pages end up showing the node's state, in whichever order answers and events arrive. */
import type { Page } from "playwright-core";
import { describe, expect, it } from "vitest";
import { executablePath, newWallet, open, pagesDir, provideBrowser, signIn } from "./support/browser.ts";
import { blockView, fakeBackend, id, someAddress, transactionView } from "./support/fake-backend.ts";
import { ask, startNode } from "./support/nodes.ts";
import { adminKey, startWeb } from "./support/server.ts";

provideBrowser();

/** Holds back the page's requests to `url` until the returned function is called. */
async function holdRequests(page: Page, url: string): Promise<() => void> {
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  await page.route(url, (route) => released.then(() => route.continue()));
  return release;
}

async function openWallet() {
  const node = await startNode({ env: { NODE_IS_WEB_SERVER: "yes" } });
  const page = await open(node, "/wallet");
  await signIn(page);
  await newWallet(page, "savings");
  return { node, page };
}

async function openFake(path: string, backend = fakeBackend()) {
  return open(await startWeb({ backend, pagesDir }), path);
}

describe.skipIf(!executablePath)("the web pages", { timeout: 300_000 }, () => {
  it("show a replacement at once, even if the history was loaded again during the fee bump", async () => {
    const { node, page } = await openWallet();
    const wallet = "/api/wallet/wallets/savings";
    const { address } = await ask<{ address: string }>(node, `${wallet}/addresses`, {});
    await ask(node, "/api/admin/mining/generatetoaddress", { nblocks: 102, address });
    const pay = () => ask(node, `${wallet}/payments`, { to_address: someAddress, amount: 100_000 });
    await pay();
    await page.reload();
    await page.getByRole("button", { name: "Pay more" }).click();
    await page.getByText("New fee").waitFor();
    await page.route("**/bump", async (route) => {
      if (route.request().method() === "POST") {
        await pay();
        await page.getByText("1 new payment: show").waitFor();
      }
      await route.continue();
    });
    await page.getByRole("button", { name: /^Pay 0/ }).click();
    await page.getByRole("cell", { name: "replaced, with a higher fee" }).waitFor();
    await page.getByRole("cell", { name: "waiting for a block" }).nth(1).waitFor();
  });

  it("create the first address before the user can ask for another", async () => {
    const { page } = await openWallet();
    const button = page.getByRole("button", { name: "New address" });
    const releaseList = await holdRequests(page, "**/addresses?*");
    const releaseFirst = await holdRequests(page, "**/addresses");
    await page.getByRole("link", { name: "Receive" }).first().click();
    expect(await button.isDisabled()).toBe(true);
    const wasEnabled = await button.evaluateHandle((element) => {
      const seen = { value: false };
      new MutationObserver(() => {
        seen.value ||= element.matches(":enabled");
      }).observe(element, { attributes: true });
      return seen;
    });
    const first = page.waitForRequest("**/addresses");
    releaseList();
    await first;
    await expect.poll(() => button.isDisabled()).toBe(true);
    expect(await wasEnabled.jsonValue()).toEqual({ value: false });
    releaseFirst();
    await page.getByTestId("fresh-address").waitFor();
    await expect.poll(() => button.isDisabled()).toBe(false);
  });

  it("keep events that arrive before the response with the chain's state", async () => {
    const backend = fakeBackend(30);
    const page = await openFake("/wallet", backend);
    await page.getByText("block 30").waitFor();
    await page.route("**/api/v1/blockchain", async (route) => {
      const response = await route.fetch();
      await page.getByRole("row").nth(1).waitFor();
      backend.emit({ kind: "mempool", mempool_size: 7, mempool_vsize: 980 });
      backend.emit({ kind: "block", block: blockView(31) });
      await page.getByText("1 new block: show").waitFor();
      await route.fulfill({ response });
    });
    await page.goto("/");
    await page.getByText("7 waiting").waitFor();
    await page.getByText("block 31").waitFor();
  });

  it("load their data again if the event stream begins only at the second attempt", async () => {
    const backend = fakeBackend(30);
    const page = await openFake("/wallet", backend);
    await page.getByText("block 30").waitFor();
    await page.route("**/events", (route) => route.abort());
    await page.goto("/blocks");
    await page.getByRole("link", { name: "30", exact: true }).waitFor();
    backend.blocks = fakeBackend(31).blocks;
    await page.unroute("**/events");
    await page.getByRole("link", { name: "31", exact: true }).waitFor();
  });

  it("show the transactions of the block that a reorganisation has put at a height", async () => {
    const backend = fakeBackend();
    const page = await openFake(`/block/${blockView(30).hash}`, backend);
    await page.getByRole("row").nth(1).waitFor();
    backend.blockTransactions = async (_, request) => ({ ...request, items: [], total: 0 });
    backend.emit({ kind: "reorganised", hash: blockView(30).hash, height: 30 });
    await page.getByText("None.").waitFor();
  });

  it("follow a transaction that loses its block and gets into another", async () => {
    const backend = fakeBackend(30);
    const confirmAt = (height: number): void => {
      const block = { block_hash: blockView(height).hash, block_height: height, confirmations: 1 };
      backend.transaction = async () => ({ ...transactionView(100), ...block });
    };
    confirmAt(30);
    const page = await openFake(`/tx/${id(100)}`, backend);
    await page.getByText("Confirmed (1)").waitFor();
    backend.transaction = async () => transactionView(100);
    backend.emit({ kind: "reorganised", hash: blockView(30).hash, height: 30 });
    await page.getByText("Waiting for a block").waitFor();
    confirmAt(31);
    backend.emit({ kind: "block", block: blockView(31) });
    await page.getByText("Confirmed (1)").waitFor();
  });

  it("keep following the node's mining status after the admin has started mining", async () => {
    const backend = fakeBackend(30);
    const idle = backend.mining();
    const page = await openFake("/node", backend);
    await signIn(page, adminKey);
    await page.getByText("This node does not mine.").waitFor();
    backend.mining = () => ({ ...idle, background: backend.calls.includes("mining true") });
    await page.getByRole("button", { name: "Start mining" }).click();
    await page.getByText("This node mines whenever it can.").waitFor();
    backend.mining = () => idle;
    backend.chain = fakeBackend(36).chain;
    backend.emit({ kind: "block", block: blockView(36) });
    await page.getByText("This node does not mine.").waitFor();
  });
});
