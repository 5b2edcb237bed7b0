import { once } from "node:events";
import { expect, it } from "vitest";
import { withCleanup } from "../../bench/harness/cleanup.ts";
import { cpuSeconds, processTree, startProcess } from "../../bench/harness/processes.ts";

it.runIf(process.platform === "linux")(
  "a benchmark finds its child and the CPU time, and stops it on failure",
  async () => {
    let pid = 0;
    const failing = withCleanup(async () => {
      const child = startProcess("sleep", ["1000"]);
      await once(child, "spawn");
      pid = child.pid as number;
      expect(processTree(process.pid)).toContain(pid);
      expect(cpuSeconds(processTree(process.pid))).toBeGreaterThan(0);
      throw new RangeError("the benchmark failed");
    });
    await expect(failing).rejects.toThrow("the benchmark failed");
    expect(processTree(process.pid)).not.toContain(pid);
  },
);
