import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "@coracle/testing";
import { expect, test } from "vitest";
import { openScratch } from "../src/scratch.ts";

test("a folder is removed when its owner's whole process group is killed", async () => {
  await using folder = await openScratch({});
  writeFileSync(join(folder.scratch, "decrypted"), "secret");
  const module = new URL("../dist/remove-at-exit.js", import.meta.url);
  const script = `import("${module}").then((m) => { m.removeAtExit(process.argv[1]); console.log(); process.stdin.resume(); })`;
  const owner = spawn(process.execPath, ["-e", script, folder.scratch], { detached: true });
  await once(owner.stdout, "data");
  expect(existsSync(folder.scratch)).toBe(true);
  process.kill(-owner.pid, "SIGKILL");
  await until(() => !existsSync(folder.scratch), "the folder to go");
});
