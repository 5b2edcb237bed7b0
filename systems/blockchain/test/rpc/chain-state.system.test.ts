import { describe, expect, it, onTestFinished, vi } from "vitest";
import { MATURITY, scriptOf, spend } from "../chain/support/node.ts";
import { openRpc } from "./support/node.ts";

describe("JSON-RPC methods for the chain", { timeout: 60_000 }, () => {
  it("getblockstats counts sizes, fees and coins", async () => {
    await using rpc = await openRpc();
    const { call, node } = rpc;
    const [first, second] = await node.matureCoins(2);
    const txs = [
      spend([first], [{ value: 50e8 - 1000, owner: 2 }]),
      spend(
        [second],
        [
          { value: 20e8, owner: 2 },
          { value: 30e8 - 5000, owner: 3 },
        ],
      ),
    ];
    await node.miner.generateBlock(scriptOf(1), txs);
    const stats = await call("getblockstats", await call("getbestblockhash"));
    expect(stats).toEqual(await call("getblockstats", 3 + MATURITY));
    expect(stats).toMatchObject({
      ...{ txs: 3, ins: 2, outs: 5, swtxs: 2, height: 8, subsidy: 50e8, total_out: 100e8 - 6000 },
      ...{ totalfee: 6000, avgfee: 3000, medianfee: 3000, minfee: 1000, maxfee: 5000 },
      // The first has 94 bytes and 8 for its witness; the second has one more output, of 43 bytes.
      ...{ mintxsize: 102, maxtxsize: 145, avgtxsize: 123, mediantxsize: 123, total_size: 247, total_weight: 940 },
      ...{ minfeerate: 10, maxfeerate: 35, avgfeerate: 25, feerate_percentiles: [10, 10, 35, 35, 35] },
      // A coin takes 41 bytes besides its output. The commitment to the witnesses is not a coin.
      ...{ utxo_increase: 3, utxo_increase_actual: 2, utxo_size_inc: 256, utxo_size_inc_actual: 168 },
    });
    expect(await call("getblockstats", 0, ["txs", "height", "utxo_increase_actual"])).toEqual({
      height: 0,
      txs: 1,
      utxo_increase_actual: 0,
    });
    await expect(call("getblockstats", 1, ["height", "weather"])).rejects.toThrow(
      "Invalid selected statistic 'weather'",
    );
    await expect(call("getblockstats", 9)).rejects.toThrow("Target block height 9 after current tip 8");
    await expect(call("getblockstats", -1)).rejects.toThrow("Target block height -1 is negative");
    await expect(call("getblockstats", "00".repeat(32))).rejects.toMatchObject({ rpcCode: -5 });
  });

  it("preciousblock chooses between blocks with equal work", async () => {
    await using rpc = await openRpc();
    const { call, node } = rpc;
    await node.mine(2);
    const one = await call("getbestblockhash");
    await call("invalidateblock", one);
    await node.mine(1, 2);
    const other = await call("getbestblockhash");
    await call("reconsiderblock", one);
    expect(await call("getbestblockhash")).toBe(one);
    for (const chosen of [other, one, other]) {
      await call("preciousblock", chosen);
      expect(await call("getbestblockhash")).toBe(chosen);
    }
    await node.mine(1);
    const longer = await call("getbestblockhash");
    await call("preciousblock", one);
    expect(await call("getbestblockhash")).toBe(longer);
    await expect(call("preciousblock", "00".repeat(32))).rejects.toMatchObject({ rpcCode: -5 });
  });

  it("verifychain passes on an intact chain at every level", async () => {
    await using rpc = await openRpc();
    const { call, node } = rpc;
    const [coin] = await node.matureCoins(1);
    node.mempool.accept(spend([coin], [{ value: 49e8, owner: 2 }]));
    await node.mine(2);
    for (const level of [0, 1, 2, 3, 4]) expect(await call("verifychain", level, 0)).toBe(true);
    expect(await call("verifychain")).toBe(true);
  });

  it("getdeploymentinfo and getchainstates report the soft forks and the validated tip", async () => {
    await using rpc = await openRpc();
    const { call, node } = rpc;
    await node.mine(2);
    const hash = await call("getbestblockhash");
    const { deployments, ...where } = await call("getdeploymentinfo");
    expect(where).toEqual({ hash, height: 2 });
    expect(deployments).toMatchObject({ taproot: { type: "buried", active: true, height: 0 }, csv: { active: true } });
    const { headers, chainstates } = await call("getchainstates");
    expect(headers).toBe(2);
    expect(chainstates).toMatchObject([{ blocks: 2, bestblockhash: hash, validated: true, verificationprogress: 1 }]);
  });
});

it("a long poll of getblocktemplate ends with a new tip, or after a minute with the new transactions", async () => {
  await using rpc = await openRpc(undefined, { network: { isSyncing: false } });
  const { call, node } = rpc;
  const [coin] = await node.matureCoins(1);
  const template = (longpollid?: string) => call("getblocktemplate", { rules: ["segwit"], longpollid });
  const first = await template();
  const untilBlock = template(first.longpollid);
  await node.mine(1);
  const second = await untilBlock;
  expect(second.height).toBe(first.height + 1);
  expect(await template(first.longpollid)).toMatchObject({ height: second.height });

  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const untilTimeout = template(second.longpollid);
  await vi.advanceTimersByTimeAsync(59_999);
  node.mempool.accept(spend([coin], [{ value: 49e8, owner: 2 }]));
  await vi.advanceTimersByTimeAsync(1);
  expect(await untilTimeout).toMatchObject({ height: second.height, transactions: [{ fee: 1e8 }] });
});
