import { expect, it } from "vitest";
import { txid } from "../../src/primitives/transaction.ts";
import { walletChain } from "../../src/wallet/node-ports.ts";
import { foreignPayment } from "./support/chain.ts";
import { elsewhere as script } from "./support/wallets.ts";

const payment = foreignPayment([{ value: 1, script }], 1);
const outpoint = { hash: txid(payment), index: 0 };
const spend = { version: 2, lockTime: 0, inputs: [{ ...payment.inputs[0], prevout: outpoint }], outputs: [] };

it.each([
  ["a kept payment", true, [payment], [5]],
  ["a kept payment and its kept spend", true, [spend, payment], []],
  ["a pruned payment before the height", true, [], [4]],
  ["a pruned payment at the height", false, [], [5]],
  ["a kept payment whose spend is pruned", false, [payment], []],
])("whether the history explains the coins after %s: %s", async (_, expected, kept, heights) => {
  const chain = walletChain({
    tip: { height: 5 },
    scriptHistory: async () => ({ items: kept.map((tx) => ({ txid: txid(tx), height: 5 })) }),
    transaction: async (id) => ({ tx: kept.find((tx) => txid(tx).equals(id)), entry: {} }),
    scriptCoins: async () => ({ items: heights.map((height) => ({ outpoint, coin: { height } })) }),
  });
  expect(await chain.historyMatchesCoins(script, 5)).toBe(expected);
});
