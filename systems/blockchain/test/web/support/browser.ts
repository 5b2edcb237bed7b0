/** A browser for tests of the web pages, and what people do on every page. */
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { CHROMIUM_ARGS, program } from "@coracle/testing";
import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import type { NodeProcess } from "./nodes.ts";
import { walletKey } from "./server.ts";

/** Undefined if this machine has no Chromium. */
export const executablePath = program("chromium");
export const pagesDir = fileURLToPath(new URL("../../../pages/dist", import.meta.url));
const TIMEOUT_MS = 30_000;
let browser: Browser;

/** Call this once in a test file. */
export function provideBrowser(): void {
  beforeAll(async () => {
    if (!executablePath) return;
    if (!existsSync(`${pagesDir}/index.html`)) throw new TypeError("the pages are not built: npm run build");
    browser = await chromium.launch({ executablePath, args: CHROMIUM_ARGS });
  });
  afterAll(() => browser?.close());
}

/** Opens a page that is closed after the test. The test fails if the browser reported an error. */
export async function open(
  node: Pick<NodeProcess, "url">,
  path = "/",
  viewport = { width: 1200, height: 900 },
): Promise<Page> {
  const context = await browser.newContext({ viewport, baseURL: node.url ?? "", colorScheme: "light" });
  const page = await context.newPage();
  page.setDefaultTimeout(TIMEOUT_MS);
  const complaints: string[] = [];
  page.on("pageerror", (error) => complaints.push(error.message));
  page.on("console", (message) => {
    // The page shows refusals of the API, and that the node is away, to the user. They are not errors of the page.
    const isShown = /status of [45]\d\d|net::ERR_/.test(message.text());
    if (message.type() === "error" && !isShown) complaints.push(message.text());
  });
  onTestFinished(async () => {
    await context.close();
    expect(complaints).toEqual([]);
  });
  await page.goto(path);
  return page;
}

export async function signIn(page: Page, key = walletKey): Promise<void> {
  await page.getByLabel("API key").fill(key);
  await page.getByRole("button", { name: "Use this key" }).click();
}

/** Enters the words of the recovery phrase that the page asks for. */
export async function confirmWords(page: Page, words: readonly string[]): Promise<void> {
  for (const input of await page.getByLabel(/^Word \d+$/).all())
    await input.fill(words[Number(await input.getAttribute("name"))] ?? "");
  await page.getByRole("button", { name: "Confirm" }).click();
}

/** Resolves with the new wallet's recovery phrase, after confirming it. */
export async function newWallet(page: Page, name: string, passphrase = ""): Promise<readonly string[]> {
  await page.getByLabel("Name").fill(name);
  await page.getByLabel(/^Passphrase/).fill(passphrase);
  await page.getByLabel("Repeat the passphrase").fill(passphrase);
  await page.getByRole("button", { name: "Create" }).click();
  await page.getByRole("heading", { name: "Write these words down" }).waitFor();
  const words = await page.locator(".words li").allTextContents();
  expect(words).toHaveLength(12);
  await page.getByRole("button", { name: "I have written them down" }).click();
  await confirmWords(page, words);
  await page.getByRole("link", { name: "History" }).and(page.locator("[aria-current=page]")).waitFor();
  return words;
}

export async function newAddress(page: Page, label: string): Promise<string> {
  await page.getByRole("link", { name: "Receive" }).first().click();
  await page.getByLabel("What for").fill(label);
  await page.getByRole("button", { name: "New address" }).click();
  await page.getByText(`For: ${label}`).waitFor();
  const address = (await page.getByTestId("fresh-address").textContent()) ?? "";
  await page.getByRole("img", { name: `QR code of ${address}` }).waitFor();
  return address;
}
