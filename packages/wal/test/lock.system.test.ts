import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readdir } from "node:fs/promises";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, onTestFinished } from "vitest";
import { lockFolder } from "../src/index.ts";
import { lockAmongNeighbours } from "../src/process-lock.ts";

const dir = tempDir(beforeEach, afterEach);
const OWNER = `
  const { lockFolder } = await import(${JSON.stringify(new URL("../dist/index.js", import.meta.url))});
  await lockFolder(process.argv[1]);
  gc();
  setInterval(() => console.log("locked"), 10);`;
const hasNamespaces = spawnSync("unshare", ["-rn", "true"]).status === 0;

it.runIf(hasNamespaces)(
  "a frozen owner in another network namespace keeps the lock, and a dead one loses it",
  async () => {
    const owner = spawn("unshare", ["-rn", process.execPath, "--expose-gc", "--input-type=module", "-e", OWNER, dir]);
    onTestFinished(() => void owner.kill("SIGKILL"));
    await once(owner.stdout, "data");
    owner.kill("SIGSTOP");
    await expect(lockFolder(dir)).rejects.toMatchObject({ code: "locked" });
    owner.kill("SIGKILL");
    await once(owner, "exit");
    await (await lockFolder(dir))();
    expect(await readdir(dir)).toEqual([]);
  },
);

it("a process of release 0.1.0 keeps a newer one out", async () => {
  const unlock = await lockAmongNeighbours(dir);
  await expect(lockFolder(dir)).rejects.toMatchObject({ code: "locked" });
  await unlock();
});
