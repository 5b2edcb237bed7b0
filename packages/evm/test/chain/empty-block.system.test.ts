import { join } from "node:path";
import { expect, it } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import { packBlock } from "../../src/chain/codec.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { openChain } from "../../src/chain/open.ts";
import { ChainStore } from "../../src/chain/store.ts";
import { developmentGenesis } from "../../src/dev/genesis.ts";
import { accounts, genesis, openTestChain, testFolder, transfer } from "./support.ts";

const PARTS = ["header", "block", "senders", "receipts"] as const;
const filled = (length: number) => new Uint8Array(length).fill(0xc0);

it.each(["paris", "shanghai", "cancun", "osaka"])(
  "empty and other blocks of %s are read as they were written",
  async (fork) => {
    const dir = testFolder();
    const setup = { chainId: 7n, accounts, balance: 10n ** 20n, gasLimit: 30_000_000n, timestamp: 1_000n, fork };
    const chain = await openChain({ dir, genesis: developmentGenesis(setup), isTemporary: true });
    const node = new ChainNode(chain);
    const withdrawals =
      fork === "paris" ? undefined : [{ index: 0n, validatorIndex: 0n, address: filled(20), amount: 1n }];
    const blocks = [
      {},
      { coinbase: filled(20), prevRandao: filled(32), extraData: filled(1) },
      { transactions: [transfer(accounts[0], 0)] },
      ...(withdrawals ? [{ withdrawals }] : []),
    ].map((template) => packBlock(node.mine(template)));
    await chain.close();
    const store = new ChainStore(join(dir, "blocks"), { isReadOnly: true });
    for (const block of blocks)
      for (const part of PARTS) expect(toHex(store.read(part, block.hash))).toBe(toHex(block[part]));
    expect(blocks.map(({ hash }) => store.isShort(hash)).slice(0, 3)).toEqual([true, true, false]);
    await store.close();
  },
);

it("a pruned empty block keeps only its header", async () => {
  const chain = await openTestChain({ genesis, keepFrom: (head) => head - 2n });
  const node = new ChainNode(chain);
  for (let index = 0; index < 6; index++) node.mine({});
  const { reader } = chain;
  const [pruned, kept] = [reader.hashAt(3n), reader.hashAt(4n)];
  expect([reader.header(pruned)?.number, reader.block(pruned), reader.receipts(pruned)]).toEqual([
    3n,
    undefined,
    undefined,
  ]);
  expect(reader.receipts(kept)).toEqual([]);
});
