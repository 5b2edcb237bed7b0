import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { root } from "@coracle/testing";
import { expect, it } from "vitest";

const commands = readdirSync(join(root, "systems")).flatMap((system) => {
  const { bin = {} } = JSON.parse(readFileSync(join(root, "systems", system, "package.json"), "utf8"));
  return Object.values(bin).map((file) => join("systems", system, String(file)));
});

it.each([...commands, "packages/cli/dist/main.js"])("%s ends quietly when its reader closes the pipe", async (file) => {
  // `true` has ended long before the program writes.
  const { stderr } = await promisify(execFile)("sh", [
    "-c",
    `"${process.execPath}" "${join(root, file)}" --help | true`,
  ]);
  expect(stderr).toBe("");
});
