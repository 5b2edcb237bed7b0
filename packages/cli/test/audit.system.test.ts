import { expect, it } from "vitest";
import { audit } from "../src/commands/bridge.ts";
import { coracleHome } from "../src/home.ts";
import { tempDir } from "./temp-dir.ts";

it.each([
  ["mezo", "No cluster runs here", 3],
  ["kvstore", "has no bridge", 2],
])("an audit of %s that cannot run does not exit with 1, which means a discrepancy", async (name, why, exitCode) => {
  const call = { home: coracleHome({ CORACLE_HOME: tempDir() }), output: undefined as never };
  await expect(audit(call, [name])).rejects.toMatchObject({ message: expect.stringContaining(why), exitCode });
});
