/** The program itself: it starts, answers, and saves everything to disk when it stops. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { ownProgram, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { createTestnet } from "../../src/genesis/testnet.ts";

const program = ownProgram("systems/mezo/bin/mezod.js");
const ANY = "127.0.0.1:0";
const env = {
  ...process.env,
  HEALTH_PORT: "0",
  MEZOD_P2P_LADDR: ANY,
  MEZOD_P2P_PERSISTENT_PEERS: "",
  MEZOD_RPC_LADDR: ANY,
  MEZOD_JSON_RPC_ADDRESS: ANY,
  MEZOD_JSON_RPC_WS_ADDRESS: ANY,
  MEZOD_JSON_RPC_METRICS_ADDRESS: ANY,
  MEZOD_INSTRUMENTATION_PROMETHEUS_LISTEN_ADDR: ANY,
  MEZOD_CONSENSUS_TIMEOUT_COMMIT: "50ms",
};

const dir = tempDir(beforeAll, afterAll);
beforeAll(async () => {
  const chain = { dir: join(dir, "net"), chainId: "mezo_31611-1", validators: 1, prefix: "v", domain: "" };
  await createTestnet(chain);
}, 60_000);

function start() {
  const child = spawn(process.execPath, [program, "start", "--home", join(dir, "net", "v0")], { env });
  const lines = [];
  createInterface({ input: child.stdout }).on("line", (line) => lines.push(JSON.parse(line)));
  child.stderr.pipe(process.stderr);
  const logged = async (text) => {
    await expect.poll(() => lines.map(({ msg }) => msg), { timeout: 60_000 }).toContain(text);
    return lines.find(({ msg }) => msg === text);
  };
  const stop = async () => {
    child.kill("SIGTERM");
    return (await once(child, "exit"))[0];
  };
  return { lines, logged, stop };
}

const textOf = async (port, path) => (await fetch(`http://127.0.0.1:${port}${path}`)).text();

it("mezod start makes blocks, serves metrics, stops on request, and resumes after a restart", async () => {
  const first = start();
  await first.logged("block committed");
  const { port } = await first.logged("CometBFT's RPC is served");
  expect(JSON.parse(await textOf(port, "/status")).result.sync_info.catching_up).toBe(false);
  const metrics = first.lines.filter(({ msg }) => msg === "metrics are served");
  expect(metrics.map(({ path }) => path)).toEqual(["/metrics", "/debug/metrics/prometheus"]);
  for (const place of metrics) {
    const text = await textOf(place.port, place.path);
    expect(text).toMatch(/^cometbft_consensus_height [1-9]/m);
    expect(text).toMatch(/^cometbft_consensus_validators_power 1$/m);
    expect(text).toMatch(/^cometbft_consensus_validator_power\{validator_address="[0-9A-F]{40}"\} 1$/m);
    expect(await textOf(place.port, "/healthz/live")).toMatch(/^try /);
  }
  expect(await first.stop()).toBe(0);
  const last = Math.max(...first.lines.map(({ msg, height }) => (msg === "block committed" ? height : 0)));
  expect(first.lines.at(-1).msg).toBe("stopped");

  // A key that release 0.1.0 ignored must not stop a chain that exists.
  const genesis = join(dir, "net", "v0", "config", "genesis.json");
  writeFileSync(genesis, readFileSync(genesis, "utf8").replace("{", '{ "Initial_Height": 9,'));
  const second = start();
  expect((await second.logged("block committed")).height).toBe(last + 1);
  expect(second.lines.map(({ msg }) => msg).join()).toContain("Initial_Height must be spelled initial_height");
  expect(await second.stop()).toBe(0);
}, 180_000);
