/** The processes that the dashboard starts: its own when somebody opens it, and drills. */

import { readFile, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { DrillLauncher } from "../../src/dashboard/drill-launcher.ts";
import { LazyListener } from "../../src/dashboard/lazy-listener.ts";
import { tempDir } from "../temp-dir.ts";

/** Until the test ends, new processes run this program instead of Node.js. */
function replaceNode(program: string): void {
  const { execPath } = process;
  onTestFinished(() => {
    process.execPath = execPath;
  });
  process.execPath = program;
}

it("if the dashboard's process can't start, the connection is closed and the cluster's process survives", async () => {
  replaceNode("/nowhere/node");
  const listener = new LazyListener();
  const port = Number(new URL(await listener.open()).port);
  for (const _ of [1, 2])
    await new Promise((resolve) => {
      const socket = connect(port, "127.0.0.1").resume();
      socket.on("error", () => undefined).on("close", resolve);
    });
  await listener.close();
});

it("a drill started from the dashboard gets exactly one SIGINT, so that it can undo its fault", async () => {
  const dir = tempDir();
  const file = join(dir, "notes");
  const drill = `#!${process.execPath}
    const note = (text) => require("node:fs").appendFileSync(${JSON.stringify(file)}, text + "\\n");
    process.on("SIGINT", () => {
      note("SIGINT");
      setTimeout(() => process.exit(), 200);
    });
    setInterval(() => {}, 1_000);
    note(process.pid);`;
  await writeFile(join(dir, "drill.cjs"), drill, { mode: 0o755 });
  replaceNode(join(dir, "drill.cjs"));
  const notes = () =>
    readFile(file, "utf8").then(
      (text) => text.split("\n").slice(0, -1),
      () => [],
    );

  const drills = new DrillLauncher();
  drills.start({ home: { dir } }, "kvstore", "kill");
  await expect.poll(notes).toHaveLength(1);
  const [pid] = await notes();
  // It leads a process group of its own, which Ctrl-C in the dashboard's terminal does not reach.
  expect(process.kill(-Number(pid), 0)).toBe(true);
  const ends = [drills.stop()];
  await expect.poll(notes).toHaveLength(2);
  ends.push(drills.stop());
  await Promise.all(ends);
  expect(await notes()).toEqual([pid, "SIGINT"]);
  expect(drills.isRunning).toBe(false);
});
