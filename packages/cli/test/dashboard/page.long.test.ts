/** The dashboard's page in a real browser, without a cluster. */
import { CHROMIUM_ARGS, program } from "@coracle/testing";
import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { podRow, startFake } from "./fake.ts";

const executablePath = program("chromium");
let browser: Browser;
/** All tests use the same one, because the browser starts new processes for each. */
let page: Page;
const fakes = [];
/** What the browser reported, such as a violation of the page's policy. */
const complaints = [];

beforeAll(async () => {
  if (!executablePath) return;
  browser = await chromium.launch({ executablePath, args: CHROMIUM_ARGS });
  page = await browser.newPage();
  page.on("pageerror", (error) => complaints.push(error.message));
  page.on("console", (message) => message.type() === "error" && complaints.push(message.text()));
});
afterEach(() => expect(complaints.splice(0)).toEqual([]));
afterAll(async () => {
  await browser?.close();
  await Promise.all(fakes.map((fake) => fake.stop()));
});

async function open(rows) {
  const fake = await startFake(rows);
  fakes.push(fake);
  await page.goto(fake.url);
  return fake;
}
const rowsOf = (...pods) => Object.fromEntries(pods.map((pod) => [`pod/shop/${pod.name}`, pod]));

describe.skipIf(!executablePath)("the dashboard page", () => {
  it("moves the crown icon to the new leader, and keeps the access token out of the URL", async () => {
    const { channel } = await open(rowsOf(podRow("store-0", { leads: true }), podRow("store-1")));
    const crowned = page.locator(".slot", { has: page.getByRole("img", { name: "leads" }) }).locator(".name");
    await expect.poll(() => crowned.allTextContents()).toEqual(["store-0"]);
    expect(page.url()).not.toContain("#");
    channel.put(rowsOf(podRow("store-0"), podRow("store-1", { leads: true })));
    await expect.poll(() => crowned.allTextContents()).toEqual(["store-1"]);
    await page.reload();
    await expect.poll(() => crowned.allTextContents()).toEqual(["store-1"]);
  });

  it("injects a fault by keyboard for the chosen duration, and shows the equivalent command", async () => {
    const { calls, channel } = await open(rowsOf(podRow("store-0")));
    await page.getByRole("button", { name: "store-0", exact: true }).press("Enter");
    await page.keyboard.press("ArrowRight");
    await page.getByRole("spinbutton").fill("45");
    const command = "coracle fault add pause namespace=shop pods=store-0 --for 45";
    await page.getByRole("dialog").getByText(command).waitFor();
    await page.keyboard.press("Enter");
    await expect.poll(() => calls).toEqual([["pause", "shop", "store-0", 45]]);
    channel.put({ "fault/pause-1": { name: "pause-1", title: "paused", affected: ["shop/store-0"] } });
    await page.getByRole("button", { name: "End: paused" }).click();
    await expect.poll(() => calls).toHaveLength(2);
  });

  it("offers only the faults that affect a pod", async () => {
    await open(rowsOf(podRow("nats-0", { refusedActions: ["pause"] })));
    await expect.poll(() => page.locator(".card .actions button").allTextContents()).toEqual(["Kill"]);
    await page.getByRole("button", { name: "nats-0", exact: true }).press("Enter");
    expect(await page.getByRole("dialog").getByRole("radio").count()).toBe(1);
  });

  it("shows HTML in names, reasons and logs as plain text", async () => {
    const html = "<img src=x onerror=alert(1)>";
    const { channel } = await open(rowsOf(podRow("store-0", { ready: false, why: html, role: html })));
    channel.publish({ at: new Date().toISOString(), from: html, text: html, kind: "log" });
    await expect.poll(() => page.getByText(html).count()).toBe(4);
    expect(await page.locator("body img").count()).toBe(0);
  });

  it("shows the drill's command for the system that was chosen last", async () => {
    const drills = (system) => ({
      faults: [{ name: "kill", summary: "killed" }],
      command: `coracle drill ${system} --fault {fault}`,
    });
    const { channel } = await open({ drills: drills("store") });
    await page.getByText("coracle drill store --fault kill").waitFor();
    channel.put({ drills: drills("other") });
    await page.getByText("coracle drill other --fault kill").waitFor();
  });

  it("shows two hundred pods, of which the Tab key stops at one and arrow keys reach all", async () => {
    const pods = Array.from({ length: 200 }, (_, n) => podRow(`web-${n}`));
    await open(rowsOf(...pods));
    await expect.poll(() => page.locator(".name").count()).toBe(200);
    expect(await page.locator('.name[tabindex="0"]').allTextContents()).toEqual(["web-0"]);
    await page.locator(".name").first().focus();
    await page.keyboard.press("ArrowRight");
    expect(await page.evaluate(() => document.activeElement?.textContent)).toBe("web-1");
  });
});
