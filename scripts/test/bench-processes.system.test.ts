import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { root } from "@coracle/testing";
import { rolldown } from "rolldown";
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

it.each([
  ["SIGINT", 130],
  ["SIGTERM", 143],
] as const)("%s stops a benchmark's servers, removes their data, and reports nothing", async (signal, exitCode) => {
  const bundle = await rolldown({ input: join(root, "scripts/test/endless-benchmark.ts"), platform: "node" });
  const { output } = await bundle.generate();
  await bundle.close();
  const child = spawn(process.execPath, ["--input-type=module", "--eval", output[0].code]);
  const errors = child.stderr.toArray();
  const { dir, pid } = JSON.parse(String(await once(child.stdout, "data")));
  child.kill(signal);
  expect(await once(child, "exit")).toEqual([exitCode, null]);
  expect(existsSync(dir)).toBe(false);
  expect(() => process.kill(pid, 0)).toThrow("ESRCH");
  expect((await errors).join("")).toBe("");
});
