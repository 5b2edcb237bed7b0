/** A sequencer beside the real node that BITCOIND names. `production.long` has the whole bridge beside it. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { hasBitcoind, ownProgram } from "@coracle/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { connectBitcoin } from "../../src/bitcoin/client.ts";
import { callOperator } from "../../src/operator/client.ts";
import { startRealBitcoin } from "../support/bitcoin-node.ts";
import { startProgram } from "../support/programs.ts";
import { openRollup, WALLET } from "../support/rollup.ts";
import { settle } from "../support/settlement.ts";
import { tempDir } from "../support/temporary.ts";

const SOON = { timeout: 90_000, interval: 250 };

async function start(...flags: string[]) {
  const node = await startRealBitcoin(flags);
  onTestFinished(node.stop);
  return node;
}

function startSequencer({ address }, given) {
  const env = { HEALTH_PORT: "0", ETHREX_DATADIR: tempDir(onTestFinished), BITCOIN_URL: address.url, ...given };
  startProgram(
    "sequencer",
    ["--http.port", 0, "--p2p.port", 0, "--replication.port", 0, "--batch_time", 3_600_000],
    env,
  );
  const program = ownProgram("systems/mojave/bin/mojave-sequencer.js");
  return {
    ask: (command: string) => callOperator(env.ETHREX_DATADIR, command),
    health: async () => (await promisify(execFile)(process.execPath, [program, "health"], { env })).stdout.trim(),
  };
}

describe.runIf(hasBitcoind())("beside a real bitcoind", { timeout: 240_000 }, () => {
  it("a new rollup is healthy although the node is pruned, and has a whitelist and no wallet", async () => {
    const node = await start("-prune=1", "-fastprune", "-disablewallet");
    await node.mine(800);
    await node.ask("pruneblockchain", 500);
    const gone = { height: 7, hash: await node.bitcoin.hashAt(7) };
    await expect(node.bitcoin.block(gone)).rejects.toThrow("no longer has block 7");
    const { ask, health } = startSequencer(node, {
      ...node.loginOf("sequencer"),
      BRIDGE_START_HEIGHT: "790",
    });
    await expect.poll(() => ask("settlement"), SOON).toMatchObject({ bitcoinHeight: 800 });
    await expect.poll(() => ask("bridge"), SOON).toMatchObject({ address: expect.stringMatching(/^bcrt1/) });
    await expect.poll(async () => (await ask("status")).height, SOON).toBeGreaterThan(0);
    expect(await health()).toBe("healthy");
  });

  it("the committer gets its coins from a wallet without a fallback fee", async () => {
    const node = await start();
    await node.createWallet();
    const { ask, health } = startSequencer(node, { BITCOIN_COOKIE_FILE: node.settings["bitcoin.cookie"] });
    await expect.poll(() => node.ask("getrawmempool"), SOON).toHaveLength(1);
    await node.mine(6);
    await expect.poll(() => ask("settlement"), SOON).toMatchObject({ balanceBtc: 1 });
    expect(await health()).toBe("healthy");
  });

  it("a method that the whitelist lacks is named", async () => {
    const { address, loginOf } = await start();
    const bitcoin = connectBitcoin({ ...address, credentials: () => `node:${loginOf("node").BITCOIN_PASSWORD}` });
    await expect(bitcoin.feeRate(2)).rejects.toThrow(/refuses getmempoolinfo.*rpcwhitelist/);
  });

  it("a commitment is relayed, or with Bitcoin Knots costs no coins", async () => {
    const node = await start();
    await node.mine(1, WALLET.address);
    await node.mine(100);
    await using rollup = await openRollup();
    rollup.mine();
    rollup.prove();
    const problem = await settle(rollup, node.bitcoin);
    const expected = node.isKnots
      ? [expect.stringContaining("does not relay transactions with data"), 0]
      : [undefined, 2];
    expect([problem, (await node.ask("getrawmempool")).length]).toEqual(expected);
  });
});
