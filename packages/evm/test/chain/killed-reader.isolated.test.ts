import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { dataFileBytes } from "@coracle/base/lmdb";
import { readerStats } from "@coracle/base/readers";
import { expect, it, onTestFinished, vi } from "vitest";
import { openChain } from "../../src/chain/open.ts";
import { folder, genesis, mineTransfers } from "./support.ts";

const READER = `
  const file = require("lmdb").open({ path: process.argv[1], readOnly: true });
  globalThis.transaction = file.useReadTransaction();
  console.log("reading");
  process.stdin.resume();`;

it("another process's read transaction is reported, and cleared once that process is killed", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  const home = folder();
  const chain = await openChain({ dir: home.path, genesis });
  const dir = join(home.path, "blocks");
  const child = spawn(process.execPath, ["-e", READER, dir], { cwd: import.meta.dirname });
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await chain.close();
    home.remove();
  });
  const growth = async () => {
    const before = dataFileBytes(dir);
    for (let i = 0; i < 20; i++) {
      mineTransfers(chain, 1);
      await chain.flush();
    }
    return dataFileBytes(dir) - before;
  };
  await once(child.stdout, "data");
  vi.advanceTimersByTime(5000);
  expect(readerStats().open).toBe(1);
  const whileRead = await growth();
  child.kill("SIGKILL");
  await once(child, "exit");
  vi.advanceTimersByTime(5000);
  expect(readerStats().open).toBe(0);
  expect(await growth()).toBeLessThan(whileRead / 2);
});
