/** What a person does with a wallet on the web pages: each step, and what may go wrong in it. */
import { freePort } from "@coracle/testing";
import type { Page, Route } from "playwright-core";
import { describe, expect, it } from "vitest";
import { newTempDir } from "../support/temp-dir.ts";
import { confirmWords, executablePath, newWallet, open, provideBrowser, signIn } from "./support/browser.ts";
import { ask, startNode } from "./support/nodes.ts";

provideBrowser();

const someone = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";
const webserver = { NODE_IS_WEB_SERVER: "yes" };

const view = (page: Page, name: string) =>
  page.getByRole("navigation", { name: "This wallet" }).getByRole("link", { name });
/** The values of a list of names and values. */
const sums = async (page: Page): Promise<Readonly<Record<string, string>>> =>
  Object.fromEntries(
    await page
      .locator(".sum > div")
      .evaluateAll((rows) => rows.map((row) => [...row.children].map((cell) => cell.textContent ?? ""))),
  );

describe.skipIf(!executablePath)("the wallet's pages", () => {
  it("keep the mnemonic until it is confirmed, and show it again for the passphrase", async () => {
    const node = await startNode({ env: webserver });
    const page = await open(node, "/wallet");
    await signIn(page);
    await page.getByLabel("Name").fill("savings");
    await page.getByRole("button", { name: "Create" }).click();
    const shown = page.locator(".words li");
    await shown.first().waitFor();
    const words = await shown.allTextContents();
    await page.reload();
    await shown.first().waitFor();
    expect(await shown.allTextContents()).toEqual(words);
    await view(page, "History").click();
    await page.getByText("Nobody has confirmed yet").waitFor();

    await page.getByRole("link", { name: "Write it down now" }).click();
    await page.getByRole("button", { name: "I have written them down" }).click();
    await confirmWords(
      page,
      words.map(() => "zoo"),
    );
    await page.getByRole("alert").filter({ hasText: "is another one" }).waitFor();
    await confirmWords(page, words);
    await page.getByRole("heading", { name: "How to get first coins" }).waitFor();
    await page.getByText("Nobody has confirmed yet").waitFor({ state: "hidden" });

    await page.getByRole("link", { name: "New wallet" }).click();
    await page.getByLabel("Name").fill("locked");
    await page.getByLabel(/^Passphrase/).fill("open sesame ");
    await page.getByRole("button", { name: "Create" }).click();
    await page.getByRole("alert").filter({ hasText: "The two passphrases differ" }).waitFor();
    const secret = await newWallet(page, "locked", "open sesame ");
    await view(page, "Recovery phrase").click();
    await page.getByLabel("Passphrase of this wallet").fill("open sesame");
    await page.getByRole("button", { name: "Show the words" }).click();
    await page.getByRole("alert").filter({ hasText: "not the passphrase" }).waitFor();
    await page.getByLabel("Passphrase of this wallet").fill("open sesame ");
    await page.getByRole("button", { name: "Show the words" }).click();
    await shown.first().waitFor();
    expect(await shown.allTextContents()).toEqual(secret);
    // Showing them unlocks nothing for others.
    expect(await ask(node, "/api/wallet/wallets/locked")).toMatchObject({ locked: true, words_confirmed: true });

    // Reload, back and forward keep wallet and view.
    await page.reload();
    await page.getByRole("heading", { name: "Recovery phrase" }).waitFor();
    await view(page, "Receive").click();
    await page.getByLabel("Wallet", { exact: true }).selectOption("savings");
    await page.goBack();
    await page.getByRole("heading", { name: "Let them pay to this address" }).waitFor();
    expect(await page.getByLabel("Wallet", { exact: true }).inputValue()).toBe("locked");
  }, 300_000);

  it("mine first coins, show input errors and fees before signing, and preview a fee bump", async () => {
    const node = await startNode({ env: webserver });
    const page = await open(node, "/wallet");
    await signIn(page);
    await newWallet(page, "savings", "open sesame");
    // Turning to another view ends nothing, even before the wallet has an address for the coins.
    const onceAway = async (route: Route): Promise<void> => {
      await page.getByText("There is nothing to send yet").waitFor();
      await route.continue();
    };
    await page.route("**/addresses*", onceAway, { times: 1 });
    await page.getByRole("button", { name: "Mine to this wallet" }).click();
    await view(page, "Send").click();
    await page.getByText("You can spend 50 coins").waitFor();

    const [to, amount] = [page.getByLabel("To address"), page.getByLabel("Amount in coins")];
    await to.fill("tb1qw508d6qejxtdg4y5r3zarvary0c5xw7kxpjzsx");
    await page.getByText("an address of Bitcoin's test network").waitFor();
    await to.fill(`${someone.slice(0, -1)}1`);
    await amount.fill("1");
    await page.getByRole("alert").filter({ hasText: "This is not an address" }).waitFor();
    await to.fill(someone);
    await amount.fill("50.1");
    await page.getByText("more than you have").waitFor();
    await amount.fill("50");
    await page.getByRole("alert").filter({ hasText: "with the fee" }).waitFor();
    await amount.fill("0.000001");
    await page.getByRole("alert").filter({ hasText: "The least is 0.00000294 coins" }).waitFor();
    expect(await page.getByRole("button", { name: "Review" }).isDisabled()).toBe(true);

    await to.fill(`bitcoin:${someone}?amount=1.25`);
    await page.getByRole("button", { name: "Review" }).click();
    await page.getByRole("heading", { name: "Send 1.25 coins?" }).waitFor();
    expect(await sums(page)).toMatchObject({
      "They get": "1.25 coins",
      Fee: "0.00000141 coins",
      Total: "1.25000141 coins",
      "Change, comes back to you": "48.74999859 coins",
    });
    expect(await ask(node, "/api/v1/blockchain")).toMatchObject({ mempool_size: 0 });
    // Neither back nor a reload loses what was typed.
    await page.goBack();
    await page.reload();
    expect([await to.inputValue(), await amount.inputValue()]).toEqual([someone, "1.25"]);
    await page.getByRole("button", { name: "Review" }).click();
    // As the owner of a wallet types it whose passphrase an earlier version has trimmed.
    await page.getByLabel("Passphrase of this wallet").fill("open sesame ");
    // The payment arrives, but its answer does not.
    const breakOff = async (route: Route): Promise<void> => {
      await route.fetch();
      await route.abort();
    };
    await page.route("**/payments", breakOff, { times: 1 });
    await page.getByRole("button", { name: "Send now" }).click();
    await page.getByRole("alert").filter({ hasText: "it is not done twice" }).waitFor();
    await page.getByRole("button", { name: "Try again" }).click();
    await page.getByRole("heading", { name: "Sent" }).waitFor();
    const paid = async () =>
      (await ask<{ items: { txid: string; fee: number }[] }>(node, "/api/v1/transactions/mempool")).items;
    const [before, ...others] = await paid();
    expect(others).toEqual([]);
    expect(before?.fee).toBe(141);

    await page.getByRole("link", { name: "To the history" }).click();
    await page.getByRole("button", { name: "Pay more" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText("New fee").waitFor();
    expect(await sums(page)).toMatchObject({ "Fee until now": "0.00000141 coins", "New fee": "0.00000846 coins" });
    expect(await paid()).toEqual([before]);
    // The time for which the wallet was unlocked ends while the page is open.
    await ask(node, "/api/wallet/wallets/savings/lock", {});
    await dialog.getByRole("button", { name: "Pay 0.00000846 coins" }).click();
    await dialog.getByLabel(/^Passphrase/).fill("open sesame");
    await dialog.getByRole("button", { name: "Pay 0.00000846 coins" }).click();
    await dialog.waitFor({ state: "hidden" });
    expect(await paid()).toMatchObject([{ fee: 846 }]);
    await page.getByRole("cell", { name: "replaced, with a higher fee" }).waitFor();
    await page.getByRole("cell", { name: "waiting for a block" }).waitFor();
  }, 300_000);

  it("send the whole balance, and show visibly when the node is down", async () => {
    const dir = await newTempDir();
    // A port that the system chose could be taken while the node is down.
    const env = { ...webserver, WEB_PORT: String(await freePort()) };
    const node = await startNode({ dir, env });
    const page = await open(node, "/wallet");
    await signIn(page);
    await newWallet(page, "savings");
    await page.getByRole("button", { name: "Mine to this wallet" }).click();
    await view(page, "Send").click();
    await page.getByText("You can spend 50 coins").waitFor();
    await page.getByLabel("To address").fill(someone);
    await page.getByLabel("Send all").check();
    await page.getByRole("button", { name: "Review" }).click();
    await page.getByRole("heading", { name: "Send 49.9999989 coins?" }).waitFor();

    await node.stop();
    await page.getByRole("alert").filter({ hasText: "No connection to the node" }).waitFor();
    expect(await page.getByRole("button", { name: "Send now" }).isDisabled()).toBe(true);
    await startNode({ dir, env });
    await page.getByText("No connection to the node").waitFor({ state: "hidden" });
    await page.getByRole("button", { name: "Send now" }).click();
    await page.getByRole("heading", { name: "Sent" }).waitFor();
    expect(await ask(node, "/api/wallet/wallets/savings")).toMatchObject({ balance: 0 });
  }, 300_000);

  it("stay within the shipped rate limits however fast one user navigates", async () => {
    const limits = new URL("../../compose/Settings.toml", import.meta.url).pathname;
    const node = await startNode({ env: { ...webserver, RL_SETTINGS_PATH: limits } });
    const page = await open(node, "/wallet");
    const refused: string[] = [];
    page.on("response", (response) => response.status() === 429 && refused.push(response.url()));
    await signIn(page);
    await newWallet(page, "savings");
    await page.getByRole("button", { name: "Mine to this wallet" }).click();
    await page.getByRole("row").nth(5).waitFor();
    // Nobody clicks faster than this: forty views as fast as they load.
    for (let turn = 0; turn < 10; turn++) {
      for (const name of ["Explorer", "Mempool", "Node", "Wallet"]) {
        await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name }).click();
        await page.getByRole("heading", { level: 1 }).waitFor();
        await page.getByText("Loading").waitFor({ state: "hidden" });
      }
    }
    expect(refused).toEqual([]);
  }, 300_000);
});
