import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { expect, it } from "vitest";
import { memoryTmpdir } from "../src/index.ts";
import { leftovers } from "../vitest/leaks.ts";

it.each(Object.entries({ tmpdir, memoryTmpdir }))("each test run has its own %s", (_, dir) => {
  expect(basename(dir())).toMatch(/^coracle-run-/);
  expect(basename(dirname(dir()))).not.toMatch(/^coracle-run-/);
});

it("the leak check finds leftover files and processes", async () => {
  const dir = mkdtempSync(join(tmpdir(), "leaks-"));
  expect(await leftovers(dir)).toEqual({ files: [], processes: [] });
  writeFileSync(join(dir, "file"), "");
  const child = spawn("sleep", ["1000"], { env: { PATH: process.env.PATH, WHERE: `${dir}/x` }, stdio: "ignore" });
  await once(child, "spawn");
  const { files, processes } = await leftovers(dir);
  child.kill("SIGKILL");
  expect(files).toEqual(["file"]);
  if (process.platform === "linux") expect(processes).toMatchObject([{ pid: child.pid, command: "sleep 1000 " }]);
  rmSync(dir, { recursive: true });
}, 30_000);
