import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { newestPid } from "../../src/kubelet/process/proc.ts";

it.skipIf(process.platform !== "linux")("changes when a process starts", () => {
  const before = newestPid();
  execFileSync("true");
  expect(before).toBeGreaterThan(0);
  expect(newestPid()).not.toBe(before);
});
