import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { publishBuild } from "../build/programs.mjs";

let folder = "";
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "programs-"));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Makes a build whose program prints `text` and keeps running. Returns the build's name. */
async function build(text: string): Promise<string> {
  await publishBuild(folder, async (path: string) => {
    mkdirSync(path);
    writeFileSync(join(path, "program.mjs"), `console.log(${JSON.stringify(text)}); setInterval(() => {}, 1000);`);
  });
  expect(readFileSync(join(folder, "current", "program.mjs"), "utf8")).toContain(text);
  return readlinkSync(join(folder, "current"));
}

it("old builds are deleted, except the previous one and any that a running program uses", async () => {
  const first = await build("first");
  const program = spawn(process.execPath, [join(folder, first, "program.mjs")], { stdio: ["ignore", "pipe", 2] });
  await once(program.stdout, "data");
  await build("second");
  const third = await build("third");
  const fourth = await build("fourth");
  expect(readdirSync(folder).sort()).toEqual(["current", first, third, fourth].sort());
  program.kill();
  await once(program, "close");
  const fifth = await build("fifth");
  expect(readdirSync(folder).sort()).toEqual(["current", fourth, fifth].sort());
});
