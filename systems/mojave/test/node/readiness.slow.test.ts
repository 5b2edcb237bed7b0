import { silentLogger } from "@coracle/pod";
import { expect, it, onTestFinished } from "vitest";
import { BitcoinError } from "../../src/bitcoin/errors.ts";
import { resumeChecker } from "../../src/checks/resume.ts";
import { openNode } from "../../src/node/open.ts";
import { activationPieces } from "../../src/records/activation.ts";
import { origins } from "../../src/records/mints.ts";
import { startFeed, startNode } from "../support/nodes.ts";
import { payer, testGenesis, testSource } from "../support/source.ts";
import { tempDir } from "../support/temporary.ts";

const SOON = { timeout: 20_000, interval: 5 };
const network = { genesis: testGenesis, chainId: 1729n, testCoins: 0n };
const activation = { chain: "regtest 00", start: 1, script: "0x51", from: 1, confirmations: 1, withdrawal: 0 };
const withdrawals = activationPieces(activation).map((address, index) => ({
  index: BigInt(index),
  validatorIndex: origins.activation,
  address,
  amount: 0n,
}));

/** A node that has the rollup's first block. Its Bitcoin node is silent until `failBitcoin`. */
async function fixture({ ageMs = 0, hasBitcoin = true } = {}) {
  const source = await testSource({
    dir: tempDir(onTestFinished),
    key: payer.privateKey,
    now: () => Date.now() - ageMs,
  });
  onTestFinished(() => source.close());
  let failBitcoin: () => void;
  const failed = new Promise<void>((resolve) => {
    failBitcoin = resolve;
  });
  const tip = () => failed.then(() => Promise.reject(new BitcoinError("away", "No Bitcoin node answers.")));
  const bitcoin = { tip, until: () => bitcoin };
  const openChecker = (node, records, signal) => resumeChecker({ node, records, bitcoin } as never, signal);
  const bootnodes = [await startFeed(source)];
  const node = await startNode({
    dir: tempDir(onTestFinished),
    network,
    bootnodes,
    ...(hasBitcoin && { openChecker }),
  });
  onTestFinished(failBitcoin);
  const mine = async (template = {}) => {
    source.mine(1, template);
    await expect.poll(() => node.highest, SOON).toBe(source.chain.head.number);
  };
  await mine();
  return { node, mine, failBitcoin };
}

it("a node of a new rollup is not ready until its first read of Bitcoin has ended, even in failure", async () => {
  const { node, mine, failBitcoin } = await fixture();
  expect(node.readiness()).toBe("the rollup is new, and has not switched the checks on yet");
  await mine({ withdrawals });
  await mine();
  expect(node.readiness()).toBe("it is reading Bitcoin's blocks");
  failBitcoin();
  await expect.poll(() => node.node.chain.head.number, SOON).toBe(3n);
  expect(node.readiness()).toBeUndefined();
});

it("a node of an older rollup is ready before and after validation against Bitcoin is enabled", async () => {
  const { node, mine } = await fixture({ ageMs: 31_000 });
  expect(node.readiness()).toBeUndefined();
  await mine({ withdrawals });
  expect([node.checks.state, node.readiness()]).toEqual(["waiting", undefined]);
});

it("a node without a Bitcoin node is ready with the first block", async () => {
  const { node } = await fixture({ hasBitcoin: false });
  expect(node.readiness()).toBeUndefined();
});

it("a node that starts with blocks is not ready before it has asked a source", async () => {
  const node = await openNode({ dir: tempDir(onTestFinished), network, bootnodes: [], logger: silentLogger });
  onTestFinished(() => node.close());
  node.node.mine();
  expect(node.readiness()).toEqual(expect.stringContaining("no source has a valid answer"));
});
