/** A wallet whose node dies while it pays. Whatever the moment, no payment may be forgotten or made twice. */
import { readFile, writeFile } from "node:fs/promises";
import { describe, expect, it } from "vitest";
import { hashText } from "../../src/primitives/hash.ts";
import { outPointKey, type Transaction, txid } from "../../src/primitives/transaction.ts";
import { openRpc, type RpcNode, withRpc } from "./support/rpc.ts";
import { strangersAddress } from "./support/wallets.ts";

/** Notes what the wallet file holds at the moment when a payment is announced. */
function watchSubmissions(node: RpcNode): { readonly transaction: Transaction; readonly file: Promise<string> }[] {
  const seen: { readonly transaction: Transaction; readonly file: Promise<string> }[] = [];
  const submit = node.pool.submit.bind(node.pool);
  node.pool.submit = async (transaction) => {
    const file = readFile(node.path, "utf8");
    seen.push({ transaction, file });
    await file;
    await submit(transaction);
  };
  return seen;
}

describe("a wallet's payments across a crash", { timeout: 60_000 }, () => {
  it.each([
    ["sendtoaddress", [strangersAddress, 1]],
    ["send", [{ [strangersAddress]: 1 }]],
    ["sendall", [[strangersAddress]]],
  ])(
    "are on disk before the broadcast (%s), and are rebroadcast, not double-spent, after a restart",
    async (name, params) => {
      const node = await openRpc();
      const seen = watchSubmissions(node);
      await node.call(name, ...params);
      expect(seen).toHaveLength(1);
      const { transaction, file } = seen[0]!;
      await node.wallets.close();
      await writeFile(node.path, await file);
      node.pool.held.clear();
      const again = withRpc(await node.reopen());
      expect([...again.pool.transactions()].map((one) => hashText(txid(one)))).toEqual([hashText(txid(transaction))]);
      const spent = new Set(transaction.inputs.map(({ prevout }) => outPointKey(prevout)));
      await again.call("sendall", [strangersAddress]).catch(() => undefined);
      const others = [...again.pool.transactions()].filter((one) => !txid(one).equals(txid(transaction)));
      for (const other of others)
        expect(other.inputs.some(({ prevout }) => spent.has(outPointKey(prevout)))).toBe(false);
    },
  );

  it("use distinct coins when made concurrently by different methods, and coin locks persist", async () => {
    const node = await openRpc();
    for (let count = 0; count < 3; count++) node.chain.mine(node.scriptOf(await node.call("getnewaddress")));
    node.deepen(100);
    await Promise.all([
      node.call("sendtoaddress", strangersAddress, 11),
      node.call("send", { [strangersAddress]: 12 }),
      node.call("walletcreatefundedpsbt", [], { [strangersAddress]: 13 }, 0, { lockUnspents: true }),
      node.call("sendtoaddress", strangersAddress, 14),
    ]);
    const inputs = [...node.pool.transactions()].flatMap((one) =>
      one.inputs.map(({ prevout }) => outPointKey(prevout)),
    );
    expect(new Set(inputs).size).toBe(inputs.length);
    expect(node.pool.held.size).toBe(3);
    const locked = await node.call("listlockunspent");
    expect(locked).toHaveLength(1);
    expect(await withRpc(await node.reopen()).call("listlockunspent")).toEqual(locked);
  });
});
