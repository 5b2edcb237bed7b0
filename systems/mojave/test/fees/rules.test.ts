import { JsonRpcError } from "@coracle/base/json-rpc";
import { describe, expect, it } from "vitest";
import { parseOutpoint, readTransaction } from "../../src/bitcoin/block.ts";
import { BitcoinError, refusalKind } from "../../src/bitcoin/errors.ts";
import { mempoolOf } from "../../src/bitcoin/mempool.ts";
import { failureOf } from "../../src/bitcoin/rpc.ts";
import { bid } from "../../src/bridge/sweeps/bid.ts";
import { encodeChild } from "../../src/bridge/transactions/child-proposal.ts";
import { withoutSignatures } from "../../src/bridge/transactions/wallet.ts";
import { feeLimitOf, splitFeeLimit, withLimitInForce } from "../../src/bridge/withdrawals/fee-limit.ts";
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
  expect(raisedRate({ ...MARKET, incrementalRate: 1 }, { rate: 1, missedBlocks: 1 }, 200)).toBe(2.001);
  expect(raisedRate({ ...MARKET, blockRates: [4] }, { rate: 7, missedBlocks: 1 }, 200)).toBeUndefined();
});

it.each([
  ["stays if all were empty", { emptyBlocks: 12 }, undefined],
  ["stays if the estimate is hardly higher", { emptyBlocks: 12, estimate: 2.05 }, undefined],
  ["follows the estimate, also through empty blocks", { emptyBlocks: 12, estimate: 9 }, 9],
  ["rises if one took others", { emptyBlocks: 11 }, 3.5],
  ["rises to what blocks with room took", { partialBlockRates: [2, 80] }, 3],
  ["stays if blocks with room took less", { partialBlockRates: [1, 80] }, undefined],
])("after 12 blocks, a bid of 2 sat/vB %s", (_, market, rate) =>
  expect(raisedRate({ ...MARKET, ...market }, { rate: 2, missedBlocks: 12 }, 200)).toBe(rate),
);

it.each([
  [429, undefined, "no JSON", "busy"],
  [500, undefined, "no JSON", "busy"],
  [504, -32000, "gateway", "busy"],
  [200, 429, "slow down", "busy"],
  [200, -32007, "15/second request limit reached", "busy"],
  [200, -32603, "Internal error", "busy"],
  [403, 0, "daily quota exceeded", "busy"],
  [403, undefined, "no JSON", "denied"],
  [404, -32601, "Method not found", "error"],
  [500, -32603, "Fee estimation disabled", "error"],
  [500, -26, "too-long-mempool-chain, try again", "error"],
])("status %i with code %s and the text %s means %s", async (status, rpcCode, text, kind) => {
  const failure = failureOf("the node", new JsonRpcError("refused", text, { status, rpcCode }));
  expect(failure.kind).toBe(kind);
  const verdict = await mempoolOf(() => Promise.reject(failure))
    .test([Buffer.of(1)])
    .catch(() => "later");
  expect(verdict).toEqual(kind === "busy" ? "later" : [undefined]);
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
  expect(await node.feeMarket(3)).toEqual({
    estimate: undefined,
    minRate: 2,
    incrementalRate: 0.1,
    blockRates: [12],
    partialBlockRates: [80],
    emptyBlocks: 0,
  });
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
