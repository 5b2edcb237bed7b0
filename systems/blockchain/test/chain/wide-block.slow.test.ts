import { expect, it, onTestFinished } from "vitest";
import { openChain } from "../../src/chain/open-chain.ts";
import { regtest } from "../../src/consensus/params.ts";
import { blockHash } from "../../src/primitives/block.ts";
import { txid } from "../../src/primitives/transaction.ts";
import { newTempDir } from "../support/temp-dir.ts";
import { genesis, makeBlock, makeLine, payment, simpleRules } from "./support/blocks.ts";
import { TestClock } from "./support/node.ts";

it("the chain connects and disconnects a block with 70,000 outputs", { timeout: 120_000 }, async () => {
  const dir = await newTempDir();
  const options = { dir, network: regtest, rules: simpleRules, diskReserveBytes: 0, clock: new TestClock() };
  const chain = await openChain(options);
  onTestFinished(() => chain.close());
  const count = 70_000;
  const start = makeLine(genesis, 1);
  await chain.addBlock(start[0]!);
  const script = (i: number): Buffer => Buffer.from([3, i & 0xff, (i >> 8) & 0xff, i >> 16]);
  const outputs = Array.from({ length: count }, (_, i) => ({ value: 1, script: script(i) }));
  const tx = payment([{ hash: txid(start[0]!.transactions[0]!), index: 0 }], outputs);
  const wide = makeBlock(start[0]!, { transactions: [tx] });
  expect(await chain.addBlock(wide)).toMatchObject({ ok: true });
  const { coinCount, bogoSize } = await chain.coinStats();
  expect(coinCount).toBe(count + 1);
  expect(chain.scriptSummary(script(count - 1))).toMatchObject({ balance: 1, coinCount: 1 });
  await chain.invalidate(blockHash(wide.header));
  const without = await chain.coinStats();
  // Bitcoin Core counts 50 bytes for each coin, and its script.
  expect([without.coinCount, bogoSize - without.bogoSize]).toEqual([1, count * 54]);
  expect(chain.scriptSummary(script(count - 1))).toMatchObject({ balance: 0, transactionCount: 0 });
});
