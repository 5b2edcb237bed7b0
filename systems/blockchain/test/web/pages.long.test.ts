/** The web pages in a real browser, on real nodes. */
import { until } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { executablePath, newAddress, newWallet, open, provideBrowser, signIn } from "./support/browser.ts";
import { ask, startNode } from "./support/nodes.ts";
import { adminKey } from "./support/server.ts";

provideBrowser();

describe.skipIf(!executablePath)("the web UI", () => {
  it("sends a payment that a miner confirms, and another webserver shows it without a reload", async () => {
    const miner = await startNode({ env: { NODE_IS_MINER: "yes", MINING_WHEN: "transactions" } });
    const webserver = () => startNode({ env: { NODE_IS_WEB_SERVER: "yes" }, peers: [miner] });
    const [payer, shop] = await Promise.all([webserver(), webserver()]);

    const shopPage = await open(shop, "/wallet");
    await signIn(shopPage);
    const words = await newWallet(shopPage, "shop");
    // Users' text must be shown literally, never as HTML.
    const label = "<img src=x onerror=alert(1)>tea";
    const address = await newAddress(shopPage, label);
    await shopPage.getByRole("link", { name: "History" }).click();
    await shopPage.getByText("No payments yet.").waitFor();

    const payerPage = await open(payer, "/wallet");
    await signIn(payerPage);
    await newWallet(payerPage, "purse");
    const mining = await newAddress(payerPage, "mined");
    await ask(payer, "/api/admin/mining/generatetoaddress", { nblocks: 101, address: mining });
    // Both pages are updated by events.
    for (const page of [payerPage, shopPage]) await page.getByText("block 101").waitFor();

    await payerPage.getByRole("link", { name: "Send", exact: true }).click();
    await payerPage.getByText("You can spend 50 coins").waitFor();
    await payerPage.getByLabel("To address").fill(address);
    await payerPage.getByLabel(/^Amount/).fill("1.5");
    await payerPage.getByLabel("Soon").check();
    await payerPage.getByRole("button", { name: "Review" }).click();
    await payerPage.getByRole("heading", { name: "Send 1.5 coins?" }).waitFor();
    await payerPage.getByRole("button", { name: "Send now" }).click();
    await payerPage.getByRole("heading", { name: "Sent" }).waitFor();

    const row = shopPage.getByRole("row").filter({ hasText: "+1.5" });
    await row.filter({ hasText: "confirmed" }).waitFor();
    expect(await row.textContent()).toContain(label);
    await row.getByRole("link").last().click();
    await shopPage.getByText(/^Confirmed \(1\)$/).waitFor();
    // The payer's node may get the block after the shop's.
    await expect.poll(() => ask(payer, `/api/v1/wallet/${address}/balance`)).toMatchObject({ balance: 150_000_000 });

    // The words alone restore the coins, on any node.
    await payerPage.getByRole("link", { name: "New wallet" }).click();
    await payerPage.getByLabel("Restore one").check();
    await payerPage.getByLabel("Name").fill("again");
    await payerPage.getByLabel(/^Recovery phrase/).fill(words.join(" "));
    await payerPage.getByRole("button", { name: "Restore" }).click();
    await payerPage.getByRole("row").filter({ hasText: "+1.5" }).waitFor();
  }, 300_000);

  it("searches, plots the chain's growth, and works on a phone and by keyboard", async () => {
    const node = await startNode({ env: { NODE_IS_WEB_SERVER: "yes" } });
    const { address } = await ask<{ address: string }>(node, "/api/wallet/wallet", { label: "mine" });
    await ask(node, "/api/admin/mining/generatetoaddress", { nblocks: 30, address });
    const page = await open(node, "/", { width: 360, height: 740 });
    await page.getByText("Live").waitFor();

    // Use the keyboard only.
    await page.keyboard.press("/");
    await page.keyboard.type("17");
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: "Block 17", exact: true }).waitFor();
    await expect.poll(() => page.evaluate("document.activeElement.tagName")).toBe("H1");
    await page.getByLabel("Search").fill(address);
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: "Address: mine" }).waitFor();
    await page.getByText("1 of 2").waitFor();
    await page.getByRole("link", { name: "Older" }).click();
    await page.getByText("2 of 2").waitFor();
    await page.getByLabel("Search").fill("nothing at all");
    await page.keyboard.press("Enter");
    await page.getByRole("alert").filter({ hasText: 'Nothing here is called "nothing at all"' }).waitFor();

    await page.getByRole("link", { name: "Node" }).click();
    await page.getByRole("img", { name: /^Hash rate from block/ }).waitFor();
    await page.getByRole("img", { name: /^Time between blocks/ }).waitFor();
    const unknown = `/tx/${"0".repeat(64)}`;
    const all = ["/", "/blocks?page=2", "/block/3", "/mempool", "/wallet", "/node", `/address/${address}`, unknown];
    for (const path of all) {
      await page.goto(path);
      await page.getByRole("heading", { level: 1 }).waitFor();
      await page.getByText("Loading").waitFor({ state: "hidden" });
      // No page may be wider than the phone's screen.
      expect([path, await page.evaluate("document.documentElement.scrollWidth")]).toEqual([path, 360]);
    }
    // A new block waits until the reader asks for it, so that no row moves under the pointer.
    await page.goto("/");
    await page.getByRole("row").nth(1).waitFor();
    await ask(node, "/api/admin/mining/generatetoaddress", { nblocks: 1, address });
    const newest = page.getByRole("row").nth(1);
    await page.getByRole("button", { name: "1 new block: show" }).waitFor();
    expect(await newest.textContent()).toMatch(/^30/);
    await page.getByRole("button", { name: "1 new block: show" }).click();
    await newest.filter({ hasText: /^31/ }).waitFor();

    const ground = (): Promise<unknown> => page.evaluate("getComputedStyle(document.documentElement).backgroundColor");
    const light = await ground();
    await page.emulateMedia({ colorScheme: "dark" });
    await until(async () => (await ground()) !== light);
    await page.getByRole("button", { name: /^Colours: auto/ }).click();
    await until(async () => (await ground()) === light);
  }, 300_000);

  it("lets the admin stop and start mining, and explains that a webserver does not mine", async () => {
    const both = { NODE_IS_MINER: "yes", NODE_IS_WEB_SERVER: "yes", MINING_WHEN: "transactions" };
    const miner = await startNode({ env: both });
    const page = await open(miner, "/node");
    await signIn(page, adminKey);
    await page.getByText("This node mines whenever it can.").waitFor();
    await page.getByRole("button", { name: "Stop mining" }).click();
    await page.getByText("This node does not mine.").waitFor();

    const { address } = await ask<{ address: string }>(miner, "/api/wallet/wallet", { label: "mine" });
    await ask(miner, "/api/admin/mining/generatetoaddress", { nblocks: 101, address });
    const payment = { from_address: address, to_address: address, amount: 100_000_000 };
    await ask(miner, "/api/v1/transactions", payment);
    const chain = () => ask<{ height: number; mempool_size: number }>(miner, "/api/v1/blockchain");
    expect(await chain()).toMatchObject({ height: 101, mempool_size: 1 });
    await page.getByRole("button", { name: "Start mining" }).click();
    await page.getByText("This node mines whenever it can.").waitFor();
    await until(async () => (await chain()).mempool_size === 0);

    const webserver = await startNode({ env: { NODE_IS_WEB_SERVER: "yes" } });
    const other = await open(webserver, "/node");
    await signIn(other, adminKey);
    await other.getByRole("button", { name: "Start mining" }).click();
    await other.getByRole("alert").filter({ hasText: "this node is not a miner" }).waitFor();
  }, 300_000);
});
