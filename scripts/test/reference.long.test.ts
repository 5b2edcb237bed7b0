import { spawnSync } from "node:child_process";
import { root } from "@coracle/testing";
import { expect, it } from "vitest";

it("docs/reference matches the tables in the code", () => {
  const check = spawnSync(process.execPath, ["scripts/reference.mjs", "--check"], { cwd: root, encoding: "utf8" });
  const advice = `Run \`npm run reference\` and commit the result. Out of date:\n${check.stdout}${check.stderr}`;
  expect(check.status, advice).toBe(0);
}, 300_000);
