import { expect, it } from "vitest";
import { encodeCoin } from "../../src/chain/store/coins.ts";
import { openDatabase } from "../../src/chain/store/database.ts";
import { blockKey, coinKey, undoKey } from "../../src/chain/store/keys.ts";
import { blockHash } from "../../src/primitives/block.ts";
import { outPointKey } from "../../src/primitives/transaction.ts";
import { newTempDir } from "../support/temp-dir.ts";
import { scriptOf, spend, TestNode } from "./support/node.ts";

it("verifying the chain detects corrupted coins, undo data and blocks, each at its check level", {
  timeout: 60_000,
}, async () => {
  const database = await openDatabase({ dir: await newTempDir() });
  await using node = await TestNode.open({ chain: { open: async () => database, coinCacheBytes: 0 } });
  const { chain, mempool } = node;
  const [coin] = await node.matureCoins(1);
  mempool.accept(spend([coin], [{ value: 49e8, owner: 2 }]));
  const [made] = await node.mine(1);
  const first = (level, blocks = 100) => chain.inspect({ level, blocks });
  for (const level of [0, 1, 2, 3, 4]) expect(await first(level)).toBeUndefined();

  const { tip } = chain;
  const value = encodeCoin({ ...chain.coin(made), value: 1 });
  await database.write([{ type: "put", key: coinKey(outPointKey(made)), value }], { durable: false });
  expect(await first(2)).toBeUndefined();
  expect(await first(3)).toBe(`block ${tip.height}: the coins do not match it`);

  await database.write([{ type: "del", key: undoKey(tip.parent.hash) }], { durable: false });
  expect(await first(1)).toBeUndefined();
  expect(await first(2, 1)).toBeUndefined();
  expect(await first(2)).toBe(`block ${tip.parent.height}: the data that undoes it is missing`);

  await database.write([{ type: "del", key: blockKey(tip.hash) }], { durable: false });
  expect(await first(0)).toMatch("the block at height 7 is missing");
});

it("verifying the chain lets the tip move meanwhile, and reports no false corruption", {
  timeout: 60_000,
}, async () => {
  await using node = await TestNode.open();
  const { chain, mempool, miner } = node;
  const [first, second] = await node.matureCoins(2);
  mempool.accept(spend([second], [{ value: 49e8, owner: 2 }]));
  await node.mine(20);
  const conflict = await miner.generateBlock(scriptOf(1), [spend([first], [{ value: 49e8, owner: 2 }])], {
    submit: false,
  });
  const checking = chain.inspect({ level: 4, blocks: 100 });
  const moved = Promise.all([chain.addBlock(conflict), chain.invalidate(chain.at(8).hash)]);
  expect(await Promise.race([checking, moved.then(() => chain.tip.height)])).toBe(7);
  expect(await checking).toBeUndefined();

  await chain.reconsider(blockHash(conflict.header));
  await chain.invalidate(blockHash(conflict.header));
  const again = chain.inspect({ level: 4, blocks: 100 });
  await chain.reconsider(blockHash(conflict.header));
  expect([chain.coin(first), await again]).toEqual([undefined, undefined]);
});
