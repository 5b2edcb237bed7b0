import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { hasProc, newestPid } from "../../src/kubelet/process/proc.ts";

it.runIf(hasProc)("the machine's most recently assigned pid changes when a process starts", () => {
  const before = newestPid();
  execFileSync("true");
  expect(before).toBeGreaterThan(0);
  expect(newestPid()).not.toBe(before);
});
