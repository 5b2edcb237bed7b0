/** Payments that spend from a transaction which has lost its block. */
import { expect, it } from "vitest";
import { type Transaction, txid } from "../../src/primitives/transaction.ts";
import { foreignPayment } from "./support/chain.ts";
import { elsewhere, openNode, strangersAddress, type TestNode } from "./support/wallets.ts";

const SMALL = 9_095;

/** A wallet with a small coin, and a stranger who has coins to pay with. */
async function start() {
  const node = await openNode();
  const wallet = await node.wallets.create("w");
  const script = node.scriptOf(await wallet.newAddress());
  const funds = foreignPayment([{ value: 60e8, script: Buffer.of(0x51) }], 1);
  node.chain.mine(elsewhere, [funds, foreignPayment([{ value: SMALL, script }], 2)]);
  const strangerPays = (to: Buffer): Transaction => ({
    ...funds,
    inputs: [{ ...funds.inputs[0]!, prevout: { hash: txid(funds), index: 0 } }],
    outputs: [{ value: 50e8, script: to }],
  });
  const payAll = () =>
    wallet.send([{ address: strangersAddress, amount: 50e8 + SMALL }], { subtractFeeFrom: [strangersAddress] });
  return { node, wallet, script, strangerPays, payAll };
}

async function expectFreed(first: TestNode, payment: string): Promise<void> {
  const sight = ({ wallets }: TestNode) => {
    const wallet = wallets.get("w")!;
    return [wallet.balances().trusted, wallet.transaction(payment)?.status.kind];
  };
  expect(sight(first)).toEqual([SMALL, "conflicted"]);
  await first.wallets.get("w")!.rescan(0);
  expect(sight(first)).toEqual([SMALL, "conflicted"]);
  expect(sight(await first.reopen())).toEqual([SMALL, "conflicted"]);
}

it("a payment whose parent is double-spent in a reorganisation frees its other coins", {
  timeout: 60_000,
}, async () => {
  const { node, script, strangerPays, payAll } = await start();
  node.chain.mine(elsewhere, [strangerPays(script)]);
  const sent = await payAll();
  node.chain.unwind(node.pool);
  node.chain.mine(elsewhere, [strangerPays(elsewhere)], node.pool);
  await expectFreed(node, sent.txid);
});

it("a payment that spends a coinbase lost in a reorganisation frees its other coins", { timeout: 60_000 }, async () => {
  const { node, script, payAll } = await start();
  node.chain.mine(script);
  node.deepen(100);
  const sent = await payAll();
  for (let count = 0; count < 101; count++) node.chain.unwind(node.pool);
  await expectFreed(node, sent.txid);
});

it("a restored wallet finds an unconfirmed payment although the mempool lists its parent after it", {
  timeout: 60_000,
}, async () => {
  const { node, wallet, script, strangerPays } = await start();
  node.chain.mine(elsewhere, [strangerPays(script)]);
  await wallet.send([{ address: strangersAddress, amount: 50e8 }], { subtractFeeFrom: [strangersAddress] });
  node.chain.unwind(node.pool);
  const restored = await node.wallets.create("again", { mnemonic: wallet.mnemonic() });
  expect(restored.balances()).toEqual({ trusted: SMALL, confirmed: SMALL, pending: 0, immature: 0 });
});
