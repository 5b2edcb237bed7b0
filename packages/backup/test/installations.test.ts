import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { listBackups } from "../src/catalogue/list.ts";
import { destinationOf } from "../src/command/inputs.ts";
import { collect } from "../src/prefetch.ts";

it("installations with one URL keep their backups apart, and can read each other's by name", async () => {
  const dir = await mkdtemp(join(tmpdir(), "installations-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const url = `file://${dir}`;
  const open = (name?: string, from?: string) =>
    destinationOf("shop", { BACKUP_URL: url, CORACLE_INSTALLATION: name }, from);
  const keys = async (name?: string, from?: string) =>
    (await collect((await open(name, from)).list("shop/", { after: "shop/a" }))).map(({ key }) => key);
  for (const name of ["shop", "cache"]) await (await open(name)).put(`shop/of-${name}/x`, Buffer.of(1));

  expect(await keys()).toEqual(["shop/of-shop/x"]);
  expect(await keys("cache", url)).toEqual(["shop/of-cache/x"]);
  expect(await keys("new", (await open("cache")).url)).toEqual(["shop/of-cache/x"]);
  expect(await keys("new", `${url}/installations/shop`)).toEqual(["shop/of-shop/x"]);
  const { text } = await listBackups("shop", { destination: await open("new") });
  expect(text).toContain(`${url}/installations/shop\n  ${url}/installations/cache`);
  await expect(open("../shop")).rejects.toThrow("not the name of an installation");
});
