import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { eventually, freePort, freePorts, ManualClock, poll, root, until } from "../src/index.ts";

it("until() names the awaited condition in its timeout error", async () => {
  await expect(until(() => false, "a leader", 10)).rejects.toThrow("Timed out after 10 ms: waiting for a leader");
});

it("poll returns the wanted answer, shows the last one at a timeout, and passes errors on", async () => {
  let count = 0;
  const next = () => ++count;
  expect(await poll(next, (answer) => answer === 3)).toBe(3);
  const ready = () => ({ ready: 2 });
  await expect(poll(ready, () => false, 10)).rejects.toThrow("{ ready: 2 }");
  await expect(poll(() => Promise.reject(new Error("refused")), Boolean)).rejects.toThrow(/^refused$/);
});

it("eventually asks again after an error, and shows the last one at a timeout", async () => {
  let count = 0;
  expect(await eventually(() => (++count < 3 ? Promise.reject(new Error("refused")) : 0))).toBe(0);
  await expect(eventually(() => Promise.reject(new Error("refused")), Boolean, 10)).rejects.toThrow(/Timed.*refused/);
});

it("free ports differ, and skip one that is in use", async () => {
  const server = createServer().listen(await freePort(), "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const ports = [];
  // Round the block, and on past the port in use.
  for (let i = 0; i < 110; i++) ports.push(...(await freePorts(10)));
  expect(new Set(ports.slice(0, 500)).size).toBe(500);
  expect(ports).not.toContain(server.address().port);
});

it("two processes with the same VITEST_POOL_ID never get the same free port", async () => {
  const ours = new Set(await freePorts(500));
  const script = `import("@coracle/testing").then(async ({ freePorts }) => console.log("%j", await freePorts(550)))`;
  const { stdout } = await promisify(execFile)(process.execPath, ["-e", script], { cwd: root });
  expect(JSON.parse(stdout).filter((port) => !ours.has(port))).toHaveLength(550);
});

it("a manual clock fires timers in order, each at its time, also those that a timer sets", () => {
  const clock = new ManualClock(0, 1000);
  const fired = [];
  const note = () => fired.push(clock.now());
  clock.after(30, note);
  clock.after(10, () => clock.after(10, note));
  clock.after(15, note)();
  clock.after(51, note);
  clock.advance(50);
  expect([fired, clock.wallMs(), clock.pending]).toEqual([[20, 30], 1050, 1]);
  clock.jump(10);
  expect(fired).toHaveLength(2);
  clock.advance(0);
  expect(fired).toEqual([20, 30, 60]);
});
