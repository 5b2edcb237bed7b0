/** Tests stopping the kubelet while it is busy. */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { expect, it } from "vitest";
import { openFixture, sh } from "./cluster-fixture.ts";

it("stopping the kubelet waits for volume setup, so nothing is written to a deleted folder", async () => {
  let release = (): void => undefined;
  const gate = new Promise<void>((resolve) => {
    release = resolve;
  });
  let asked = (): void => undefined;
  const isAsked = new Promise<void>((resolve) => {
    asked = resolve;
  });
  const fixture = await openFixture("plain", {
    issueToken: async () => {
      asked();
      await gate;
      return { token: "late", expiresAt: Date.now() + 3_600_000 };
    },
  });
  await fixture.run("slow", { containers: [sh("main", "exec sleep 100")] });
  await isAsked;
  let hasStopped = false;
  const stopped = fixture.kubelet.stop(100).then(() => {
    hasStopped = true;
  });
  // By then everything else of the stop is done, because no process is running.
  await new Promise((resolve) => setImmediate(resolve));
  expect(hasStopped).toBe(false);
  release();
  await stopped;
  await rm(fixture.dir, { recursive: true });
  await new Promise((resolve) => setImmediate(resolve));
  expect(existsSync(fixture.dir)).toBe(false);
  await fixture.close();
});
