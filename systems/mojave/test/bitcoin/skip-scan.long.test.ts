import { randomAccounts, toHex } from "@coracle/evm";
import { expect, it, onTestFinished } from "vitest";
import { callOperator } from "../../src/operator/client.ts";
import { startBitcoin } from "../support/bitcoin-node.ts";
import { startGateway } from "../support/gateway.ts";
import { startProgram } from "../support/programs.ts";
import { tempDir } from "../support/temporary.ts";

const SOON = { timeout: 90_000, interval: 250 };
const PORTS = ["--http.port", 0, "--p2p.port", 0, "--replication.port", 0];
const dir = tempDir();

it("behind a gateway that cuts off scans, a new rollup needs BITCOIN_SKIP_SCAN for its first start only", async () => {
  const node = await startBitcoin();
  onTestFinished(node.stop);
  await node.mine(10);
  let scans = 0;
  const gateway = await startGateway(async (call, authorization) => {
    if (call.method === "scantxoutset" && call.params[0] === "start") {
      scans++;
      return { status: 504 };
    }
    const request = { method: "POST", headers: { authorization }, body: JSON.stringify(call) };
    return (await fetch(node.address.url, request)).json();
  });
  const env = {
    HEALTH_PORT: "0",
    ETHREX_NETWORK: "chain:4242",
    PRIVATE_KEY: toHex(randomAccounts(1)[0].privateKey),
    ETHREX_DATADIR: dir,
    BITCOIN_URL: gateway.url,
    ...node.loginOf("sequencer"),
  };
  const status = () => callOperator(dir, "status");

  const waiting = startProgram("sequencer", PORTS, env);
  await expect.poll(async () => (await status()).problems.join(), SOON).toContain("BITCOIN_SKIP_SCAN=true");
  expect(await status()).toMatchObject({ height: 0 });
  await waiting.kill();

  for (const setting of [{ BITCOIN_SKIP_SCAN: "true" }, {}]) {
    const sequencer = startProgram("sequencer", PORTS, { ...env, ...setting });
    await expect.poll(() => callOperator(dir, "bridge"), SOON).toHaveProperty("address");
    await expect.poll(async () => (await status()).height, SOON).toBeGreaterThan(0);
    await sequencer.kill();
  }
  expect(scans).toBe(2);
}, 240_000);
