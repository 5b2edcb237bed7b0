import { describe, expect, it } from "vitest";
import { parseOutpoint, readTransaction } from "../../src/bitcoin/block.ts";
import { BitcoinError, refusalKind } from "../../src/bitcoin/errors.ts";
import { mempoolOf } from "../../src/bitcoin/mempool.ts";
import { bid } from "../../src/bridge/bid.ts";
import { encodeChild } from "../../src/bridge/child-proposal.ts";
import { feeLimitOf, splitFeeLimit, withLimitInForce } from "../../src/bridge/fee-limit.ts";
import { withoutSignatures } from "../../src/bridge/wallet.ts";
import { decide } from "../../src/custody/decide.ts";
import { VaultState } from "../../src/custody/reader.ts";
import { raisedRate, targetRate } from "../../src/fees/rate.ts";
import { scriptOf, spend } from "./sim/stand-ins.ts";

const MARKET = { estimate: undefined, minRate: 0.1, incrementalRate: 0.1, blockRates: [] };

it.each([
  ["the mempool's minimum without other knowledge", {}, 0.1],
  ["the estimate", { estimate: 7 }, 7],
  ["what blocks took, if the estimate lags behind a rise", { estimate: 2, blockRates: [40, 900, 30] }, 40],
  ["little more than blocks took, if the estimate lags behind a fall", { estimate: 90, blockRates: [4, 4, 4] }, 6],
  ["at most the operator's limit", { minRate: 300 }, 200],
])("the first bid is %s", (_, market, rate) => expect(targetRate({ ...MARKET, ...market }, 200)).toBe(rate));

it("a raise is at least what a replacement needs, and stops if blocks take far cheaper transactions", () => {
  expect(raisedRate({ ...MARKET, incrementalRate: 1 }, { rate: 1, hasMissed: true }, 200)).toBe(2.001);
  expect(raisedRate({ ...MARKET, blockRates: [4] }, { rate: 7, hasMissed: true }, 200)).toBeUndefined();
});

it.each([
  [0, undefined],
  [1, 3.5],
])("a forward at 2 sat/vB that has missed %i blocks is planned again at %s", async (missedBlocks, rate) => {
  const rates: number[] = [];
  const entry = { raw: Buffer.alloc(0), size: 100, fee: 200n, descendantFees: 200n, missedBlocks };
  const planAt = (feeRate: number) => void rates.push(feeRate);
  await bid({ maxFeeRate: 200 } as never, { market: MARKET, entry, proposal: { kind: "forward" }, planAt });
  expect(rates[0]).toBe(rate);
});

it("the market counts only full blocks, and does without a method that the node refuses", async () => {
  const stats = [
    0,
    { total_weight: 3_990_000, feerate_percentiles: [12] },
    { total_weight: 900, feerate_percentiles: [80] },
  ];
  const answers = {
    getblockchaininfo: { blocks: 3, bestblockhash: "a" },
    getmempoolinfo: { mempoolminfee: 2e-5, minrelaytxfee: 1e-6 },
  };
  const node = mempoolOf(
    async (method, height) =>
      (method === "getblockstats" ? stats[height as number] : answers[method]) ??
      Promise.reject(new BitcoinError("denied", "no")),
  );
  expect(await node.feeMarket(3)).toEqual({ estimate: undefined, minRate: 2, incrementalRate: 0.1, blockRates: [12] });
});

it.each([
  ["mempool min fee not met, 155 < 310", "low-fee"],
  ["insufficient fee, rejecting replacement", "conflict"],
  ["bad-txns-inputs-missingorspent", "missing-inputs"],
  ["tx-size-small", "policy"],
  ["txn-datacarrier-nonstandard", "policy"],
])("the refusal %s is of the kind %s", (reason, kind) => expect(refusalKind(reason)).toBe(kind));

it.each(["a?maxfee=999", "a?maxfee=", "a?maxfee=1e4", "a?maxfee=-2000", "a?maxfee=2000?maxfee=2000", "a?fee=2000"])(
  "%s names no limit, and so no address",
  (to) => expect(splitFeeLimit(to)).toEqual({ to }),
);

describe("a signer that is asked for a child", () => {
  const vault = { address: "", script: scriptOf(1), inputSize: 108, quorum: {} };
  const [head, other, operators] = ["11", "22", "33"].map((byte) => `${byte.repeat(32)}:0`);
  const state = Object.assign(new VaultState(vault.script), { head });
  for (const outpoint of [head, other]) state.coins.set(outpoint, { outpoint, satoshis: 90_000n, height: 1 });
  const parentOf = (coin: string, script = vault.script) =>
    withoutSignatures({
      coins: [state.coins.get(coin)],
      outputs: [{ script, value: 70_000n }],
      tag: { first: 0n, detail: 0 },
    });
  const earlierChild = readTransaction(spend([head, operators].map(parseOutpoint), parentOf(head).outputs));
  const sponsor = { outpoint: operators, satoshis: 9_000n, script: scriptOf(2) };
  const good = { parent: parentOf(head), sponsors: [sponsor], change: { script: scriptOf(2), value: 5_000n } };
  const ask = (child: string) =>
    decide({ vaults: [vault], state, maxFeeRate: 9 } as never, { kind: "child", numbers: [], feeRate: 5, child });

  it("signs one coin, which goes back to the vault whole", () => {
    expect(ask(encodeChild(good))).toMatchObject({
      coins: [{ outpoint: `${good.parent.id}:0`, satoshis: 70_000n }],
      outputs: [{ value: 5_000n }, { value: 70_000n, script: vault.script }],
    });
  });

  it.each([
    ["a parent beside the chain of payouts", { parent: parentOf(other) }, "next transaction"],
    ["a parent whose change leaves the vault", { parent: parentOf(head, scriptOf(2)) }, "next transaction"],
    ["a parent that is a child itself", { parent: earlierChild }, "next transaction"],
    ["a fee from the deposits", { sponsors: [{ ...sponsor, script: vault.script }] }, "not the vault's to pay"],
    ["no coin of the operator", { sponsors: [] }, "coins that pay"],
  ])("refuses %s", (_, fields, reason) => expect(ask(encodeChild({ ...good, ...fields }))).toContain(reason));

  it("refuses a request that is cut off anywhere", () => {
    const text = encodeChild(good);
    for (let end = 0; end < text.length; end++) expect(ask(text.slice(0, end))).toContain("needs a parent");
  });
});

it("expiry never lowers a fee limit", () => {
  expect(feeLimitOf(withLimitInForce({ satoshis: 20_000n, maxFee: 9_000n, consolidationFees: 0n }, true))).toBe(9_000n);
});
