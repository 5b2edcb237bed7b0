/** Tests the dashboard on a real cluster: what it shows, and that its buttons do what they say. */
import { CHROMIUM_ARGS, poll, program } from "@coracle/testing";
import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Installation, install } from "./installation.ts";

const executablePath = program("chromium");
const longTimeout = { timeout: 120_000 };

let coracle: Installation;
let browser: Browser;
let page: Page;
/** What the browser complained about. */
const complaints: string[] = [];

beforeAll(async () => {
  if (!executablePath) return;
  // A killed container starts again soon.
  coracle = await install("restartBackoffMs: 500\n");
  await coracle.ok("coracle up kvstore --json");
  const { url } = JSON.parse(await coracle.ok("coracle dashboard --json"));
  browser = await chromium.launch({ executablePath, args: CHROMIUM_ARGS });
  page = await browser.newPage();
  page.setDefaultTimeout(longTimeout.timeout);
  page.on("pageerror", (error) => complaints.push(error.message));
  page.on("console", (message) => message.type() === "error" && complaints.push(message.text()));
  await page.goto(url.replace("#", "?view=kvstore#"));
});
afterAll(async () => {
  await browser?.close();
  await coracle?.remove();
});

const crowned = (): Promise<string[]> => page.locator("[data-leads] .name").allTextContents();
const holder = (): Promise<string> =>
  coracle.ok("kubectl get lease -n kvstore kvstore-leader -o jsonpath='{.spec.holderIdentity}'");

/** Resolves with the leader once the crown and the Lease agree. */
async function leader(): Promise<string> {
  const [names] = await poll(
    async () => [await crowned(), await holder()] as const,
    ([shown, held]) => shown.length === 1 && shown[0] === held,
  );
  return names[0] as string;
}

/** Remembers every pod that wears the crown from now on. The lead may return before anybody looks. */
const watchCrown = (): Promise<void> =>
  page.evaluate(() => {
    const seen = new Set<string>();
    Object.assign(window, { seen });
    const look = (): void => {
      for (const name of document.querySelectorAll("[data-leads] .name")) seen.add(name.textContent ?? "");
    };
    new MutationObserver(look).observe(document.body, { subtree: true, childList: true, attributes: true });
  });
const seenWithCrown = (): Promise<string[]> =>
  page.evaluate(() => [...(window as unknown as { seen: Set<string> }).seen]);

describe.skipIf(!executablePath || !program("kubectl"))("coracle dashboard", () => {
  it("shows the pods, and who holds the Lease", async () => {
    await expect.poll(() => page.locator(".name").allTextContents()).toEqual(["kvstore-0", "kvstore-1", "kvstore-2"]);
    const name = await leader();
    await page.getByRole("heading", { name: `All 3 pods are ready, and ${name} leads.` }).waitFor();
    await page.getByText("Lag").first().waitFor();
    await page.getByText("Backups: none scheduled").waitFor();
  });

  it("kills the leader by click, and the crown icon moves to the new Lease holder", async () => {
    const before = await leader();
    await watchCrown();
    const card = page.locator(".slot", { hasText: before });
    await card.getByRole("button", { name: "Kill" }).click();
    await page.getByRole("button", { name: `Kill ${before}` }).click();
    await expect.poll(async () => (await seenWithCrown()).some((name) => name !== before), longTimeout).toBe(true);
    await card.getByText("restarted once").waitFor();
    await leader();
  });

  it("runs a drill by click, draws it, and shows its verdict", async () => {
    await page.getByRole("button", { name: "Start" }).click();
    await page.getByRole("button", { name: "Stop" }).waitFor();
    await page.getByText("Every promise held.").waitFor();
    await page.getByRole("cell", { name: /^kill(-pod)? kvstore-\d$/ }).waitFor();
    expect(await page.locator(".axis .writes").getAttribute("d")).toMatch(/^M\d/);
    expect(await page.locator(".axis .dot").count()).toBe(4);
    expect(complaints).toEqual([]);
  });
});
