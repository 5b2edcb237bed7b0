/** Wallets pay for their bytes on Bitcoin without knowing of it. */
import { randomBytes } from "node:crypto";
import { backendSource, serveRpc, toHex } from "@coracle/evm";
import { libraries } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { chainDirIn } from "../../src/integrity/stores.ts";
import { readNetwork } from "../../src/network/network.ts";
import { createCommitter } from "../../src/settlement/committer.ts";
import { createDataFeeTask, nextTip, suggestedTip, tipFor } from "../../src/settlement/fees.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { startFeed, startNode } from "../support/nodes.ts";
import { KEY } from "../support/rollup.ts";
import { TestSequencers } from "../support/sequencers.ts";

const load = libraries("viem", "ethers");
const SOON = { timeout: 30_000 };
const FEE_RATE = 50;
const to = `0x${"19".repeat(20)}`;

it("a suggested tip is still enough after the minimum tip has risen", () => {
  const current = tipFor(2, 100);
  expect(nextTip(current, tipFor(200, 100))).toBeLessThan((current * 5n) / 4n);
  expect(nextTip(current, tipFor(200, 100))).toBeGreaterThan(current);
  expect(nextTip(current, 1n)).toBe(1n);
});

it.runIf(load)(
  "viem and ethers estimate fees that the leader accepts, and that cover the data's cost on Bitcoin",
  async () => {
    const bitcoin = Object.assign(new FakeBitcoin(), { fee: FEE_RATE });
    const tasks = () => [
      createCommitter({ bitcoin }),
      createDataFeeTask({ bitcoin, percent: 100, maxFeeRate: 200, pollMs: 20 }),
    ];
    const group = await TestSequencers.create({ key: KEY, tasks, blockMs: 200 });
    onTestFinished(() => group[Symbol.asyncDispose]());
    const leader = await group.start("a");
    await expect.poll(() => suggestedTip(leader.records), SOON).toBeGreaterThan(0n);

    const [dir, network] = [group.dirOf("node"), await readNetwork()];
    const node = await startNode({ dir, network, bootnodes: [await startFeed(leader.feed)] });
    const backend = backendSource(node.service, { dir: chainDirIn(dir), config: network.genesis.config });
    const rpc = await serveRpc({ http: { host: "127.0.0.1", port: 0 }, backend });
    onTestFinished(() => rpc.stop());
    await expect.poll(() => node.service.pool.minimumTip(), SOON).toBe(suggestedTip(leader.records));

    const url = `http://127.0.0.1:${rpc.http.port}`;
    const { createWalletClient, http, publicActions } = load("viem");
    const account = load("viem/accounts").privateKeyToAccount(toHex(KEY));
    const client = createWalletClient({ account, transport: http(url) }).extend(publicActions);
    const { JsonRpcProvider, Wallet } = load("ethers");
    const provider = new JsonRpcProvider(url, 1729, { staticNetwork: true, cacheTimeout: -1 });
    onTestFinished(() => provider.destroy());
    const wallet = new Wallet(toHex(KEY), provider);

    // While the chain's thread is late, JSON-RPC tells the tip as of the last block.
    await expect.poll(() => client.estimateMaxPriorityFeePerGas(), SOON).toBe(suggestedTip(leader.records));
    const cheap = client.sendTransaction({ to, maxPriorityFeePerGas: 10n ** 9n, maxFeePerGas: 10n ** 11n });
    await expect(cheap).rejects.toThrow(`minimum needed ${tipFor(FEE_RATE, 100)}`);
    const { reward } = await client.getFeeHistory({ blockCount: 1, rewardPercentiles: [20] });
    expect(reward).toEqual([[suggestedTip(leader.records)]]);
    for (const send of [
      (data) => client.sendTransaction({ to, data }),
      (data) => client.sendTransaction({ to, data, type: "legacy" }),
      async (data) => (await wallet.sendTransaction({ to, data })).hash,
    ])
      for (const size of [0, 20_000]) {
        const hash = await send(toHex(randomBytes(size)));
        await expect.poll(() => client.getTransactionReceipt({ hash }), SOON).toBeDefined();
        const { gasUsed, effectiveGasPrice } = await client.getTransactionReceipt({ hash });
        const costWei = ((size + 120) / 4) * FEE_RATE * 1e10;
        expect(Number(gasUsed * effectiveGasPrice)).toBeGreaterThan(costWei);
      }
  },
  120_000,
);
