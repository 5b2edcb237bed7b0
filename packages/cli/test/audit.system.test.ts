import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { audit } from "../src/commands/bridge.ts";
import { coracleHome } from "../src/home.ts";

it.each([
  ["mezo", "No cluster runs here", 3],
  ["kvstore", "has no bridge", 2],
])("an audit of %s that cannot run does not exit like a discrepancy", async (name, why, exitCode) => {
  const dir = mkdtempSync(join(tmpdir(), "coracle-audit-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const call = { home: coracleHome({ CORACLE_HOME: dir }), output: undefined as never };
  await expect(audit(call, [name], {})).rejects.toMatchObject({ message: expect.stringContaining(why), exitCode });
});
