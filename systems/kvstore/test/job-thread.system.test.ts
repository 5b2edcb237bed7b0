import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { JobThread } from "../src/server/job-thread.ts";

const PROGRAM = `import { parentPort } from "node:worker_threads";
parentPort.on("message", (job) => { while (job === "hang"); parentPort.postMessage(job); });`;

it("gives up a job that hangs, and does the next one in a new thread", async () => {
  const dir = await mkdtemp(join(tmpdir(), "job-thread-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  await writeFile(join(dir, "program.mjs"), PROGRAM);
  const thread = new JobThread(pathToFileURL(join(dir, "program.mjs")), () => ({}));
  expect(await thread.ask("hang", [], 100)).toMatchObject({ message: "it has taken more than 0.1 s" });
  expect(await thread.ask("next")).toBe("next");
  await thread.end();
});
