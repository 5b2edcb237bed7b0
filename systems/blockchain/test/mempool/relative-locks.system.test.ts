/** Relative lock times (BIP 68) in mempool and blocks, by the steps of Bitcoin Core's `feature_bip68_sequence`. */
import { expect, it } from "vitest";
import { type Transaction, txid } from "../../src/primitives/transaction.ts";
import { outputOf, scriptOf, spend, TestNode } from "../chain/support/node.ts";

const DISABLED = 2 ** 31;
/** Units of 512 seconds instead of blocks. */
const BY_TIME = 2 ** 22;
const LOCKED = { reason: "non-BIP68-final" };

const childOf = (parent: Transaction, sequence: number): Transaction =>
  spend([{ ...outputOf(parent, 0, 1), sequence }], [{ value: parent.outputs[0]!.value - 1_000, owner: 1 }]);

it("the mempool counts a relative lock time from the parent's block, and rechecks it after a reorg", {
  timeout: 60_000,
}, async () => {
  await using node = await TestNode.open();
  const { chain, mempool, miner } = node;
  const waiting = () => [...mempool.entries()].map((entry) => entry.txid);
  const parent = spend(await node.matureCoins(1), [{ value: 49e8, owner: 1 }]);
  mempool.accept(parent);
  const unlocked = [childOf(parent, 0), childOf(parent, DISABLED + 1), { ...childOf(parent, 1), version: 1 }];
  for (const tx of unlocked) expect(mempool.test(tx)).toMatchObject({ ok: true });

  // However many blocks and seconds pass without the parent, its children stay locked.
  mempool.prioritise(txid(parent), -1e8);
  for (let count = 0; count < 10; count++) {
    node.clock.advance(600_000);
    await node.mine(1);
  }
  expect(waiting()).toEqual([txid(parent)]);
  for (const sequence of [1, BY_TIME + 1]) expect(mempool.test(childOf(parent, sequence))).toMatchObject(LOCKED);
  await expect(miner.generateBlock(scriptOf(0), [parent, childOf(parent, 1)])).rejects.toThrow("bad-txns-nonfinal");

  // Its block moves the median time by 601 seconds.
  mempool.prioritise(txid(parent), 1e8);
  await node.mine(1);
  for (const sequence of [2, BY_TIME + 2]) expect(mempool.test(childOf(parent, sequence))).toMatchObject(LOCKED);
  const child = childOf(parent, BY_TIME + 1);
  expect(mempool.accept(child)).toMatchObject({ ok: true });
  await node.mine(1);
  expect(mempool.accept(childOf(child, 1))).toMatchObject({ ok: true });

  for (const returned of [child, parent]) {
    await chain.invalidate(chain.tip.hash);
    expect(waiting()).toEqual([txid(returned)]);
  }
});
