// Takes the README's picture: the dashboard while a drill kills kvstore's primary and cuts off the next one.
//
// node scripts/screenshot.mjs [FILE]: needs `chromium` on the PATH. It uses a cluster of its own, and deletes it.
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { prepare } from "./prepare.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
const [path = join(root, "docs/pictures/dashboard.png")] = process.argv.slice(2);

await prepare();
// These exist only once `prepare` has run.
const { CHROMIUM_ARGS, program } = await import("@coracle/testing");
const { chromium } = await import("playwright-core");
const executablePath = program("chromium");
if (!executablePath) process.exit(1);

const home = await mkdtemp(join(tmpdir(), "coracle-screenshot-"));
// With a CORACLE_HOME, the commands on the page would show its path.
const env = { PATH: process.env.PATH, HOME: home };
const coracle = async (line) => (await promisify(execFile)(join(root, "coracle"), line.split(" "), { env })).stdout;

const browser = await chromium.launch({ executablePath, args: CHROMIUM_ARGS });
try {
  await coracle("up kvstore");
  const { url } = JSON.parse(await coracle("dashboard --json"));
  const page = await browser.newPage({ viewport: { width: 1280, height: 950 } });
  await page.goto(url.replace("#", "?view=kvstore#"));
  const drill = coracle("drill kvstore --fault kill,partition --clients 4 --seed 1");
  // Each fault has four dots on the time axis; the last is the first write after it.
  const shot = page
    .locator(".axis .dot")
    .nth(7)
    .waitFor({ timeout: 120_000 })
    .then(() => page.waitForTimeout(1000))
    .then(() => page.screenshot({ path }));
  await Promise.all([drill, shot]);
  console.log(path);
} finally {
  await browser.close();
  await coracle("cluster delete --yes");
  await rm(home, { recursive: true, force: true });
}
