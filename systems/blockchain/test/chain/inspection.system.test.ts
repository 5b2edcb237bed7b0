import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { encodeCoin } from "../../src/chain/store/coins.ts";
import { openDatabase } from "../../src/chain/store/database.ts";
import { blockKey, coinKey, undoKey } from "../../src/chain/store/keys.ts";
import { outPointKey } from "../../src/primitives/transaction.ts";
import { spend, TestNode } from "./support/node.ts";

it("finds what was changed on disk, at the level that looks for it", { timeout: 60_000 }, async () => {
  const dir = await mkdtemp(join(tmpdir(), "blockchain-inspection-"));
  const database = await openDatabase({ dir });
  try {
    await using node = await TestNode.open({ chain: { open: async () => database, coinCacheBytes: 0 } });
    const { chain, mempool } = node;
    const [coin] = await node.ripe(1);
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
  } finally {
    await rm(dir, { recursive: true });
  }
});
