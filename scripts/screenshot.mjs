// Takes the README's picture: the dashboard after a drill has killed kvstore's primary and cut off the next one.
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
  await coracle("drill kvstore --fault kill,partition --clients 4 --seed 1");
  await page.getByText("Every promise held").first().waitFor();
  // The pods' figures follow with the next refresh.
  await page.waitForTimeout(3000);
  await page.screenshot({ path });
  console.log(path);
} finally {
  await browser.close();
  await coracle("cluster delete --yes");
  await rm(home, { recursive: true, force: true });
}
