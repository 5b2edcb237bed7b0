import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { drill } from "../src/commands/drill.ts";
import { coracleHome } from "../src/home.ts";

it.each([
  ["kvstore", { fault: "nope" }, /There is no fault nope/],
  ["mezo", { fault: "nope" }, /There is no fault nope/],
  ["kvstore", { clients: "many" }, /--clients/],
])("a drill of %s with %o is refused before it begins, and leaves no record", async (system, options, reason) => {
  const dir = mkdtempSync(join(tmpdir(), "coracle-drill-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const call = drill(
    { home: coracleHome({ CORACLE_HOME: dir }), output: { result: () => undefined } },
    [system],
    options,
  );
  await expect(call).rejects.toThrow(reason);
  expect(existsSync(join(dir, "drills"))).toBe(false);
});
