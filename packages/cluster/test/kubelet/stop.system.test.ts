/** Tests stopping the kubelet, or one of its pods, while it is busy. */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { describe, expect, it, onTestFinished } from "vitest";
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

describe.each([
  ["exec", { exec: { command: ["sleep", "100"] } }],
  ["sleep", { sleep: { seconds: 100 } }],
])("a hanging postStart hook of type %s", (_, postStart) => {
  async function startHanging() {
    const fixture = await openFixture("plain");
    onTestFinished(() => fixture.close());
    const main = { ...sh("main", "echo up; exec sleep 100"), lifecycle: { postStart } };
    await fixture.run("hung", { terminationGracePeriodSeconds: 100, containers: [main] });
    await expect.poll(() => fixture.logs("hung")).toBe("up\n");
    return fixture;
  }

  it("does not hold up the deletion of its pod, and is not reported as failed", async () => {
    const fixture = await startHanging();
    await fixture.registry.delete("pods", "default", "hung", { gracePeriodSeconds: 1 });
    await fixture.until("hung", (pod) => pod === undefined);
    expect(fixture.events.map(({ reason }) => reason)).not.toContain("FailedPostStartHook");
  });

  it("does not hold up the stop of the kubelet", async () => {
    const { kubelet } = await startHanging();
    await expect(kubelet.stop(0)).resolves.toBeUndefined();
  });
});
