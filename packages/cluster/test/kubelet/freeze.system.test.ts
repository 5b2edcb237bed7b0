import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, it, onTestFinished } from "vitest";
import { thaw } from "../../src/kubelet/process/freeze.ts";

it("thaw also sends SIGCONT to a process that has not stopped yet, since its SIGSTOP may be pending", async () => {
  const child = spawn("sh", ["-c", "trap 'exit 7' CONT; echo trapped; while :; do sleep 0.05; done"], {
    detached: true,
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  await once(child.stdout, "data");
  thaw("freeze-test", child.pid as number);
  await expect.poll(() => child.exitCode).toBe(7);
});
