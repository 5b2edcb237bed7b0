import { expect, it } from "vitest";
import { forwardTo } from "../../src/bitcoin/client.ts";
import { prunedError } from "../../src/bitcoin/errors.ts";
import { heightAt } from "../../src/bitcoin/follow.ts";
import { settlementStatus } from "../../src/settlement/status.ts";
import { CommitmentSubmitter } from "../../src/settlement/submitter.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { KEY, openRollup, WALLET } from "../support/rollup.ts";
import { funded, settle } from "../support/settlement.ts";
import { testTerm } from "../support/term.ts";

const pruned = (bitcoin: FakeBitcoin, lowest: () => number) => ({
  ...forwardTo(bitcoin),
  tip: async () => ({ ...(await bitcoin.tip()), pruneHeight: lowest() }),
  block: (ref) => (ref.height < lowest() ? Promise.reject(prunedError(ref.height, undefined)) : bitcoin.block(ref)),
});

it("a new committer begins where a pruned node's blocks do, also if it prunes more meanwhile, and warns", async () => {
  await using rollup = await openRollup();
  const bitcoin = funded(60);
  const warnings: unknown[] = [];
  const logger = { warn: (_, fields) => warnings.push(fields) };
  const term = { ...testTerm(rollup.chain, { key: KEY, records: rollup.records }), logger };
  // The first step, of 16 blocks, is over by then.
  const node = pruned(bitcoin, () => (bitcoin.asked < 30 ? 10 : 50));
  const submitter = new CommitmentSubmitter(term, node, WALLET, { confirmations: 1, maxFeeRate: 100 });
  await expect(submitter.round()).rejects.toThrow("no longer has block");
  expect(await submitter.round()).toBeUndefined();
  expect([warnings, settlementStatus(rollup.records).bitcoinHeight]).toEqual([[{ from: 10 }, { from: 50 }], 60]);
});

it("a committer that has read Bitcoin before skips no pruned block", async () => {
  await using rollup = await openRollup();
  const bitcoin = funded();
  await settle(rollup, bitcoin);
  bitcoin.mine(5);
  const node = pruned(bitcoin, () => 3);
  await expect(settle(rollup, node)).rejects.toThrow(/block 2 .*BITCOIN_URL/);
});

it("the search for a time reads pruned blocks only if the answer may be among them", async () => {
  const bitcoin = new FakeBitcoin();
  for (bitcoin.time = 1; bitcoin.time <= 40; bitcoin.time++) bitcoin.mine();
  const node = pruned(bitcoin, () => 20);
  expect(await heightAt(node, 21)).toBe(21);
  await expect(heightAt(node, 20)).rejects.toThrow("pruned");
});
