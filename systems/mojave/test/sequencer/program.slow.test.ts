/** Runs `mojave-sequencer` as its users do. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ownProgram } from "@coracle/testing";
import { afterAll, expect, it, vi } from "vitest";
import { tempDir } from "../support/temporary.ts";

vi.setConfig({ testTimeout: 120_000, hookTimeout: 60_000 });

const program = ownProgram("systems/mojave/bin/mojave-sequencer.js");
const dir = tempDir();

const run = (...argv: readonly string[]) => {
  const env = { PATH: process.env.PATH, HOME: dir };
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...argv], { env, encoding: "utf8" });
  return { status, stdout, stderr };
};
const at = ["--datadir", join(dir, "data")];
const ports = ["http", "p2p", "health", "replication"].flatMap((name) => [`--${name}.port`, "0"]);
const statusNow = () => JSON.parse(run("status", "--json", ...at).stdout);

afterAll(() => void run("stop", ...at));

it("mojave-sequencer runs in the background with earlier versions' options, stops, and resumes its chain", async () => {
  const key = "0x1111111111111111111111111111111111111111111111111111111111111111";
  const old = ["--private_key", key, "--discovery.port", "30305", "--authrpc.port", "18551"];
  expect(run("init", ...at, ...ports, ...old)).toMatchObject({ status: 0, stdout: expect.stringContaining("stop") });
  await expect.poll(() => statusNow().height, { timeout: 60_000, interval: 500 }).toBeGreaterThan(1);
  expect(run(...at, ...ports)).toMatchObject({ status: 1, stderr: expect.stringContaining("already running") });
  // A block that is under way still comes. It is ahead of the second pause in the log.
  expect(run("pause", ...at).status).toBe(0);
  expect(run("pause", "--reason", "a pause outlasts a restart", ...at).status).toBe(0);
  const before = statusNow();
  expect(before).toMatchObject({ role: "leader", paused: "a pause outlasts a restart" });
  expect(run("stop", ...at).stdout).toBe("stopped\n");
  expect(run("health", ...at)).toMatchObject({ status: 3, stderr: expect.stringContaining("No sequencer runs on") });

  expect(run(...at, ...ports).status).toBe(0);
  await expect.poll(() => statusNow().role, { timeout: 60_000, interval: 500 }).toBe("leader");
  const after = statusNow();
  expect(after.epoch).toBeGreaterThan(before.epoch);
  expect(after).toMatchObject({ hash: before.hash, paused: before.paused, problems: [] });

  const log = readFileSync(join(dir, "data", "sequencer.log"), "utf8");
  expect(log).toContain("--authrpc.port has no effect here");
  expect(log).toContain("--private_key can be seen by everybody");
  expect(log).not.toContain(key.slice(2, 20));
});

it("mojave-sequencer refuses unknown arguments", () => {
  expect(run("--block_tme", "1000")).toMatchObject({ status: 2, stderr: expect.stringContaining("--block_time") });
  expect(run("--block_time", "1").status).toBe(2);
  expect(run("--block_time", "10", "--network", "chain:5", "--no-daemon", ...at, ...ports)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining("Only a rollup with test coins"),
  });
  expect(run("--network", "nowhere", "--no-daemon", ...at, ...ports).status).toBe(2);
  expect(run("begin").status).toBe(2);
  expect(run("--datadir", "memory")).toMatchObject({ status: 2, stderr: expect.stringContaining("a folder") });
});
