import { join } from "node:path";
import { expect, it } from "vitest";
import { areEqual } from "../../src/bytes/bytes.ts";
import { ChainStore } from "../../src/chain/store.ts";
import { mineTransfers, openTestChain, testFolder } from "./support.ts";

it("with manual refresh, a reader sees a block's receipts and its height together", async () => {
  const dir = testFolder();
  const chain = await openTestChain({ dir });
  const reader = new ChainStore(join(dir, "blocks"), { isReadOnly: true, manualRefresh: true });
  const before = reader.mark("latest");
  mineTransfers(chain, 1);
  const [transaction] = chain.reader.block(chain.headHash)!.transactions;
  const seen = () => [
    reader.position(transaction!.hash) !== undefined,
    reader.has(chain.headHash),
    !areEqual(reader.mark("latest")!, before!),
  ];
  // This must still hold after a turn of the event loop, when LMDB's own reads would already show the new block.
  expect(seen()).toEqual([false, false, false]);
  await new Promise((resolve) => setTimeout(resolve, 20));
  expect(seen()).toEqual([false, false, false]);
  reader.refresh();
  expect(seen()).toEqual([true, true, true]);
  await reader.close();
});
