import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ownProgram } from "@coracle/testing";
import { expect, it } from "vitest";
import { tempDir } from "../support/temporary.ts";

const program = ownProgram("systems/mojave/bin/mojave-node.js");
const dir = tempDir();

async function run(...argv: readonly string[]): Promise<readonly [code: number, text: string]> {
  const env = { ...process.env, KUBERNETES_SERVICE_HOST: "", HEALTH_PORT: "", LOG_LEVEL: "" };
  const child = spawn(process.execPath, [program, ...argv, "--datadir", dir], {
    env,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const text = Promise.all([child.stdout, child.stderr].map((stream) => stream.toArray()));
  const [code] = await once(child, "exit");
  return [code, Buffer.concat((await text).flat()).toString()];
}

it("a node runs in the background until it is stopped", async () => {
  const ports = ["http", "authrpc", "p2p", "health"].flatMap((name) => [`--${name}.port`, "0"]);
  // Nobody answers at this address, but the node serves all the same.
  const [code, text] = await run("--bootnodes", "127.0.0.1:1", ...ports);
  expect([code, text]).toEqual([0, expect.stringMatching(/^mojave-node runs as process \d+/)]);
  const pid = Number(readFileSync(join(dir, "node.pid"), "utf8"));
  expect(() => process.kill(pid, 0)).not.toThrow();
  // The second start needs no `--bootnodes`, because the first one saved them.
  expect(await run()).toEqual([1, expect.stringContaining(`as process ${pid}`)]);
  expect(await run("stop")).toEqual([0, "mojave-node has stopped\n"]);
  expect(existsSync(join(dir, "node.pid"))).toBe(false);
  expect(JSON.parse(readFileSync(join(dir, "node_config.json"), "utf8")).known_peers).toEqual(["127.0.0.1:1"]);
}, 60_000);
