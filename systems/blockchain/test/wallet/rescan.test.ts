/** What only the wallet knows, and must carry over when it reads its history anew. */
import { readFile } from "node:fs/promises";
import { describe, expect, it } from "vitest";
import { hashText } from "../../src/primitives/hash.ts";
import { txid as idOf } from "../../src/primitives/transaction.ts";
import { foreignPayment } from "./support/chain.ts";
import { withRpc } from "./support/rpc.ts";
import { elsewhere, openNode, strangersAddress } from "./support/wallets.ts";

/** A wallet with one payment in the mempool. */
async function paid() {
  const node = await openNode();
  const wallet = await node.wallets.create("w");
  const script = node.scriptOf(await wallet.newAddress());
  node.chain.mine(elsewhere, [foreignPayment([{ value: 5e8, script }], 1)]);
  const { txid } = await wallet.send([{ address: strangersAddress, amount: 1e8 }], { comment: "rent" });
  const [payment] = node.pool.held.values();
  async function duringRescan(work: () => unknown) {
    const done = Promise.resolve().then(work);
    node.chain.requireHistory = () => done;
    await wallet.rescan(0);
  }
  return { node, wallet, script, txid, payment, duringRescan };
}

describe("a rescan keeps", { timeout: 60_000 }, () => {
  it.each([false, true])("a payment abandoned that was given up meanwhile (mined first: %s)", async (isMined) => {
    const { node, wallet, txid, payment, duringRescan } = await paid();
    await duringRescan(() => {
      node.pool.drop(payment, "expired");
      if (isMined) node.chain.mine(elsewhere, [payment]);
      if (isMined) node.chain.unwind();
      return wallet.abandon(txid);
    });
    expect(wallet.transaction(txid)?.status.kind).toBe("abandoned");
    expect(wallet.balances().trusted).toBe(5e8);
  });

  it("an abandoned payment from somebody else", async () => {
    const { node, wallet, script } = await paid();
    const incoming = foreignPayment([{ value: 1e8, script }], 2);
    const id = hashText(idOf(incoming));
    node.pool.add(incoming);
    node.pool.drop(incoming, "expired");
    await wallet.abandon(id);
    await wallet.rescan(0);
    expect(wallet.transaction(id)?.status.kind).toBe("abandoned");
  });

  it("a payment that lost its block meanwhile", async () => {
    const { node, wallet, txid, payment, duringRescan } = await paid();
    node.chain.mine(elsewhere, [payment], node.pool);
    await duringRescan(() => node.chain.unwind());
    expect(wallet.transaction(txid)?.status.kind).toBe("inactive");
  });
});

describe("while a node fetches its chain again, a wallet keeps", { timeout: 60_000 }, () => {
  /** The node is stopped once on the way. */
  async function fetchAgain(node) {
    await node.wallets.close();
    const blocks = node.chain.blocks.splice(1);
    const again = withRpc(await (await node.reopen()).reopen());
    for (const { transactions } of blocks) node.chain.mine(elsewhere, transactions.slice(1));
    return again;
  }

  it("its comments", async () => {
    const { node, txid, payment } = await paid();
    node.chain.mine(elsewhere, [payment], node.pool);
    expect(await (await fetchAgain(node)).call("gettransaction", txid)).toMatchObject({ comment: "rent" });
  });

  it("its unconfirmed payments", async () => {
    const { node, txid, payment } = await paid();
    node.pool.drop(payment, "expired");
    expect(await (await fetchAgain(node)).call("gettransaction", txid)).toMatchObject({ amount: -1 });
  });
});

it("a rescan of a wallet that was unloaded fails, and writes nothing over later changes", async () => {
  const { node, duringRescan } = await paid();
  let saved: string | undefined;
  const rescan = duringRescan(async () => {
    await node.wallets.unload("w");
    node.chain.requireHistory = async () => undefined;
    await (await node.wallets.load("w")).encrypt("secret");
    saved = await readFile(node.path, "utf8");
  });
  const error = await rescan.catch((reason) => reason);
  expect(await readFile(node.path, "utf8")).toBe(saved);
  expect(error).toMatchObject({ code: "aborted" });
});
