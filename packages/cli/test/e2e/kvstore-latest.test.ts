/** kvstore has every source of a restore: an archive, the CronJob's PVC, and folders on this machine. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Installation, install } from "./installation.ts";

let coracle: Installation;
beforeAll(async () => {
  coracle = await install();
});
afterAll(() => coracle?.remove());

const sh = (line: string) => coracle.sh(line, { cwd: coracle.home });
const ok = (line: string) => coracle.ok(line, { cwd: coracle.home });
const json = async (line: string) => JSON.parse(await ok(`${line} --json`));
const store = async (line: string) => (await ok(`eval "$(coracle env)"; kvstore ${line}`)).trim();

it("a restore without --from takes the archive, and names the CronJob's older copy", async () => {
  await ok("coracle up kvstore --backup-to ./archive");
  await store("put a early");
  await ok("coracle backup kvstore");
  await store("put a late");
  const { stdout, stderr } = await sh("coracle restore kvstore --dry-run");
  expect(stderr).toContain(`The newest backup is in the archive file://${coracle.home}/archive`);
  expect(stdout).toContain(`from file://${coracle.home}/archive as of`);

  const [, older] = /Older: on the CronJob's PVC.*\((--from .*)\)/.exec(stderr) ?? [];
  const { undo } = await json(`coracle restore kvstore ${older} --yes`);
  expect(await store("get a")).toBe("early");
  expect(undo).toContain("--from replaced-");
}, 480_000);

it("a folder in the archive is recognised by its path", async () => {
  expect((await json("coracle backups kvstore --from archive/kvstore")).stores).toHaveLength(1);
  expect(await ok("coracle restore kvstore --from ./archive/kvstore/* --dry-run")).toContain("/archive as of");
});
