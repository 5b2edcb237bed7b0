import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { isAlive } from "@coracle/cluster/identity";
import { expect, it, onTestFinished } from "vitest";
import { coracleHome } from "../src/home.ts";
import { tempDir } from "./temp-dir.ts";

const compiled = (path: string): string => JSON.stringify(new URL(`../dist/${path}`, import.meta.url).href);

/** Runs a command that takes a while, and prints the identities of the processes that it starts. */
const PARENT = `import { subscribe } from "node:diagnostics_channel";
import { identityOf } from "@coracle/cluster/identity";
import { ScratchCluster } from ${compiled("failure/scratch-cluster.js")};
import { coracleHome } from ${compiled("home.js")};
const children = [];
subscribe("child_process", ({ process }) => children.push(process));
const cluster = await ScratchCluster.create(coracleHome());
const report = () => process.send(children.map(({ pid }) => identityOf(pid)));
if (process.argv[1] === "starts") report();
await cluster.run(["up", "kvstore"], new AbortController().signal, report);`;

it.each(["starts", "runs a command"])(
  "a scratch cluster ends with a parent that is killed while it %s",
  async (when) => {
    const drills = join(tempDir(), "drills");
    const parent = spawn(process.execPath, ["--input-type=module", "-e", PARENT, when], {
      cwd: import.meta.dirname,
      env: { ...process.env, CORACLE_HOME: join(drills, "..") },
      stdio: ["ignore", "ignore", "inherit", "ipc"],
    });
    onTestFinished(() => void parent.kill("SIGKILL"));
    const [processes] = await once(parent, "message");
    const [name = ""] = readdirSync(drills);
    if (when !== "starts") {
      processes.push(JSON.parse(readFileSync(join(drills, name, "daemon.json"), "utf8")).identity);
      // The owner, the command and the cluster.
      expect(processes.filter(isAlive)).toHaveLength(3);
    }
    parent.kill("SIGKILL");
    await expect.poll(() => processes.filter(isAlive), { timeout: 50_000 }).toEqual([]);
    expect(readdirSync(drills)).toEqual([]);
  },
  60_000,
);

it("an interrupted command rejects, and its cluster is removed", async () => {
  // It starts compiled programs by their paths.
  const { ScratchCluster } = await import("../dist/failure/scratch-cluster.js");
  const home = coracleHome({ CORACLE_HOME: tempDir() });
  const stop = new AbortController();
  const run = async () => {
    await using cluster = await ScratchCluster.create(home);
    await cluster.run(["up", "kvstore"], stop.signal, () => stop.abort());
  };
  await expect(run()).rejects.toMatchObject({ name: "AbortError" });
  expect(readdirSync(join(home.dir, "drills"))).toEqual([]);
}, 60_000);
