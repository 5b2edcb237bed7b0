import { join } from "node:path";
import { root } from "@coracle/testing";
import { expect, it } from "vitest";
import { createSorter, testsByKind } from "../testing/kinds.ts";

it.each([
  ["packages/bft/test/core.test.ts", "unit"],
  // It starts servers.
  ["packages/kube/test/client.test.ts", "system"],
  // Its helpers start programs, and it gives them minutes.
  ["packages/cli/test/e2e/kvstore.test.ts", "alone"],
  // It changes how all later contracts calculate.
  ["packages/evm/test/precompiles/fast.test.ts", "alone"],
  // It replaces node:fs.
  ["packages/wal/test/power-loss.test.ts", "alone"],
] as const)("%s is of the kind %s", (path, kind) => {
  expect(createSorter()(join(root, path))).toBe(kind);
  expect(testsByKind()[kind]).toContain(path);
});
