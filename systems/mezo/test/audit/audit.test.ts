import { fromHex, keccak256, SYSTEM_SENDER, toHex, toQuantity, toWord } from "@coracle/evm";
import { expect, it } from "vitest";
import { auditBridge } from "../../src/audit/audit.ts";
import { ASSETS_LOCKED, TRANSFER } from "../../src/bridge/logs.ts";
import { MezoError } from "../../src/errors.ts";
import { encodeCall } from "../../src/ethereum/sender.ts";
import { mintingInput } from "../../src/precompiles/assets-bridge/assets-bridge.ts";

const [bridge, token, alice, bob] = ["b", "c", "1", "2"].map((digit) => `0x${digit.repeat(40)}`);
const NOW = 1_700_000_000;
const word = (value) => toHex(toWord(BigInt(value)));
const sum = (entries) => entries.reduce((total, { amount }) => total + amount, 0n);
const entry = (sequence, amount, to = alice) => ({ sequence: BigInt(sequence), amount: BigInt(amount), to });
const nodeOf = (methods) => ({ request: async (method, params) => methods[method](...params), close() {} });

/** Deposit and credit number n are in block n of their chains. The payouts are in Ethereum's block 5. */
function auditOf(changes = {}) {
  const both = [entry(1, 10), entry(2, 20)];
  const world = { deposits: both, credits: both, withdrawals: [entry(1, 5)], payouts: [entry(1, 5)], ...changes };
  const { deposits, credits, withdrawals, payouts, gifts = 0n, oldestBlock = 1, withdrawalStart = 0n } = world;
  const [minted, burnt] = [sum(credits), sum(withdrawals)];
  const mezo = nodeOf({
    mezo_bridgeStatus: () => ({
      blockNumber: "0x9",
      assetsLockedSequenceStart: "0x0",
      assetsLockedSequenceTip: toQuantity(credits.length),
      assetsUnlockedSequenceStart: toQuantity(withdrawalStart),
      assetsUnlockedSequenceTip: toQuantity(withdrawals.length),
      btcMinted: toQuantity(minted),
      btcBurnt: toQuantity(burnt),
      btcSupply: toQuantity(minted - burnt),
      ethereum: { chainId: world.ownChainId ?? 1, bridge, token },
      settledWithdrawals: world.settled,
    }),
    mezo_assetsUnlockedEvents: () =>
      withdrawals.map(({ sequence, to, amount }) => ({ unlockSequence: toQuantity(sequence), recipient: to, amount })),
    eth_getTransactionByBlockNumberAndIndex(block) {
      if (Number(block) < oldestBlock) throw new MezoError("invalid", "pruned history unavailable");
      const credit = credits[Number(block) - 1];
      const input = credit && mintingInput([{ ...credit, recipient: fromHex(credit.to) }], fromHex(token));
      return input ? { from: toHex(SYSTEM_SENDER), input: toHex(input) } : null;
    },
  });
  const answers = {
    [encodeCall("tbtcToken()")]: token,
    [encodeCall("sequence()")]: deposits.length,
    [encodeCall("balanceOf(address)", bridge)]: sum(deposits) - sum(payouts) + gifts - (world.stolen ?? 0n),
  };
  const logOf = (topic, block, { sequence, amount }, recipient) => ({
    address: bridge,
    topics: [topic, word(sequence), recipient],
    data: word(amount),
    blockNumber: toQuantity(block),
  });
  // Ethereum goes on while logs are read, and its node drops old states.
  const { paidMeanwhile = [] } = world;
  let finalized = 9;
  const ethereum = nodeOf({
    eth_chainId: () => toQuantity(world.chainId ?? 1),
    eth_getCode: () => "0x60",
    eth_getBlockByNumber: (tag) => ({
      number: toQuantity(tag === "latest" ? 300 : finalized),
      timestamp: toQuantity(NOW - (world.lagSeconds ?? 0) - (tag === "latest" ? 0 : 900)),
    }),
    eth_call({ data }, block) {
      if (Number(block) < finalized) throw new MezoError("invalid", "missing trie node");
      if (Number(block) === 300) return word(deposits.length + (world.confirming ?? 0));
      const isPaid = paidMeanwhile.some(({ sequence }) => data === encodeCall("confirmedUnlocks(uint256)", sequence));
      return word(answers[data] ?? Number(isPaid));
    },
    eth_getLogs({ topics: [topic], fromBlock }) {
      finalized = 200;
      if (topic === TRANSFER) return [...deposits, { amount: gifts }].map(({ amount }) => ({ data: word(amount) }));
      if (topic === ASSETS_LOCKED) return deposits.map((one) => logOf(topic, one.sequence, one, word(one.to)));
      const [block, paid] = Number(fromBlock) > 9 ? [100, paidMeanwhile] : [5, payouts];
      return paid.map((payout) => logOf(topic, block, payout, toHex(keccak256(fromHex(payout.to)))));
    },
  });
  const { signal } = new AbortController();
  return auditBridge({ mezo, ethereum, maxBlocks: 100, retryMs: 0, now: () => NOW * 1000, signal });
}

it("the audit is clean while transfers are pending", async () => {
  const report = await auditOf({ credits: [entry(1, 10)], payouts: [] });
  expect(report).toMatchObject({ isClean: true, waiting: 2, owed: "25", held: "30", circulating: "5", unchecked: [] });
});

it("the audit counts a withdrawal that is paid during the audit as pending", async () => {
  const report = await auditOf({ payouts: [], paidMeanwhile: [entry(1, 5)] });
  expect(report).toMatchObject({ isClean: true, waiting: 1, owed: "5", held: "30" });
});

it.each([
  ["a credit for somebody else", { credits: [entry(1, 10), entry(2, 20, bob)] }, `and went to ${bob}`],
  ["a credit without a deposit", { deposits: [entry(1, 10)] }, "is not on the chain where it should have begun"],
  ["a payout to somebody else", { payouts: [entry(1, 5, bob)] }, "went to the address with the hash"],
  ["a payout without a withdrawal", { payouts: [entry(1, 5), entry(2, 1)], gifts: 1n }, "is not on the chain"],
  ["a low credit in a pruned block", { credits: [entry(1, 9), entry(2, 20)], oldestBlock: 2 }, "were minted for them"],
])("the audit finds %s", async (_, changes, problem) => {
  expect(await auditOf(changes)).toMatchObject({
    isClean: false,
    differences: [{ problem: expect.stringContaining(problem) }],
  });
});

it("the audit reports what it could not compare because blocks were pruned", async () => {
  expect(await auditOf({ oldestBlock: 2 })).toMatchObject({
    isClean: true,
    unchecked: [expect.stringContaining("of 1 deposits")],
  });
});

it("the audit shows withdrawals that a restore has lost as a shortfall, until somebody covers it", async () => {
  const restored = { payouts: [entry(1, 5), entry(2, 7)], withdrawalStart: 1000n };
  expect(await auditOf(restored)).toMatchObject({ isClean: false, shortfall: "7", differences: [] });
  expect(await auditOf({ ...restored, gifts: 7n })).toMatchObject({
    isClean: true,
    unchecked: [expect.stringContaining("restore")],
  });
});

it.each([
  ["has stopped", { lagSeconds: 86_400 }],
  ["does not have a deposit that was minted yet", { deposits: [entry(1, 10)], lagSeconds: 1800 }],
  ["has not finalized a deposit that was minted", { deposits: [entry(1, 10)], confirming: 1 }],
])("the audit fails without a verdict if the Ethereum provider %s", async (_, changes) => {
  await expect(auditOf(changes)).rejects.toThrow("lags behind");
});

it("on a test chain, the audit notes an old finalized block instead of failing", async () => {
  const { unchecked } = await auditOf({ chainId: 5, ownChainId: 5, lagSeconds: 86_400 });
  expect(unchecked).toEqual(["what came after Ethereum's block 9, of 2023-11-13T21:58:20.000Z"]);
});

it("the audit trusts and lists manually settled withdrawals, and finds one that the contract also paid", async () => {
  const settled = [`1:${alice}:5`];
  const reused = { payouts: [entry(1, 7, bob)], settled };
  expect(await auditOf(reused)).toMatchObject({ isClean: false, shortfall: "2", differences: [] });
  const unchecked = expect.arrayContaining([expect.stringContaining("bridge.settled-withdrawals lists: 1")]);
  expect(await auditOf({ ...reused, gifts: 2n })).toMatchObject({ isClean: true, waiting: 0, unchecked });
  expect(await auditOf({ payouts: [], settled })).toMatchObject({ isClean: true, waiting: 0, unchecked });
  expect(await auditOf({ settled })).toMatchObject({ differences: [{ problem: "has ended more than once" }] });
});

it("the audit refuses an Ethereum node with the wrong chain id", async () => {
  await expect(auditOf({ chainId: 5 })).rejects.toThrow("its chain id is 5, not 1");
});

it("the audit names the payment that covers a shortfall, and doubts one that no restore explains", async () => {
  const lost = { payouts: [entry(1, 5), entry(2, 7)], gifts: 2n };
  const command = expect.stringContaining(`cast send ${token} 'transfer(address,uint256)' ${bridge} 5 `);
  const payments = [{ amount: "5", account: bridge, command }];
  expect((await auditOf({ ...lost, withdrawalStart: 1000n })).cover).toEqual({ payments, doubts: [] });
  expect((await auditOf(lost)).cover.doubts.join()).toMatch(/withdrawal 2 has ended.*no restore explains/);
  expect(await auditOf()).not.toHaveProperty("cover");
});

it.each([7n, 5n])("a restore's loss of 7 explains no new shortfall after a cover of %s", async (gifts) => {
  const { cover } = await auditOf({ payouts: [entry(1, 5), entry(2, 7)], withdrawalStart: 1000n, gifts, stolen: 3n });
  expect(cover.doubts).toEqual([expect.stringMatching(/no restore explains 0\.0+3 BTC/)]);
});
