import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished, vi } from "vitest";
import { JobThread } from "../src/server/job-thread.ts";

const PROGRAM = `import { parentPort } from "node:worker_threads";
parentPort.on("message", (job) => { while (job === "hang"); parentPort.postMessage(job); });`;

it("gives up a job that hangs, but not one that takes longer and makes progress", async () => {
  const dir = await mkdtemp(join(tmpdir(), "job-thread-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  await writeFile(join(dir, "program.mjs"), PROGRAM);
  const progress = new Int32Array(new SharedArrayBuffer(4));
  const thread = new JobThread(pathToFileURL(join(dir, "program.mjs")), () => ({}));
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const watchdog = { progress, maxStallMs: 10_000 };
  const hung = thread.call("hang", [], watchdog);
  vi.advanceTimersByTime(10_000);
  expect(await hung).toMatchObject({ name: "Stalled", message: "it has made no progress for 10 s" });
  const slow = thread.call("slow", [], watchdog);
  for (let left = 20; left > 0; left--) {
    vi.advanceTimersByTime(9000);
    Atomics.add(progress, 0, 1);
  }
  expect(await slow).toBe("slow");
  await thread.end();
});
