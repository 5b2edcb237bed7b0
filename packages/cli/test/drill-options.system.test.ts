import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { drill } from "../src/commands/drill.ts";
import { coracleHome } from "../src/home.ts";
import { tempDir } from "./temp-dir.ts";

it.each([
  ["kvstore", { fault: "nope" }, /There is no fault nope/],
  ["mezo", { fault: "nope" }, /There is no fault nope/],
  ["kvstore", { clients: "many" }, /--clients/],
  ["kvstore", { duration: "10" }, /--duration takes a time with its unit/],
  ["mezo", { duration: "10m" }, /--duration is for the drills of stores/],
])("a drill of %s with %o is refused before it begins, and leaves no record", async (system, options, reason) => {
  const dir = tempDir();
  const call = drill({ home: coracleHome({ CORACLE_HOME: dir }), options, output: { result: () => undefined } }, [
    system,
  ]);
  await expect(call).rejects.toThrow(reason);
  expect(existsSync(join(dir, "drills"))).toBe(false);
});
