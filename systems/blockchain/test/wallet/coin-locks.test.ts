import { expect, it } from "vitest";
import { decodeTransaction } from "../../src/primitives/transaction.ts";
import { openRpc, withRpc } from "./support/rpc.ts";
import { strangersAddress } from "./support/wallets.ts";

it("unlocking all coins includes one that an unconfirmed payment spends", async () => {
  const { call, pool } = await openRpc();
  const options = { lock_unspents: true, add_to_wallet: false };
  const { hex, txid } = await call("send", { [strangersAddress]: 1 }, null, null, null, options);
  const payment = decodeTransaction(Buffer.from(hex, "hex"));
  pool.add(payment);
  await call("lockunspent", true);
  pool.drop(payment, "expired");
  await call("abandontransaction", txid);
  expect(await call("listlockunspent")).toEqual([]);
  expect(await call("listunspent")).toHaveLength(1);
});

it.each([true, false])("a payment's locks follow persistsCoinLocks: %s", async (persistsCoinLocks) => {
  const { call, reopen } = await openRpc({ persistsCoinLocks });
  await call("send", { [strangersAddress]: 1 }, null, null, null, { lock_unspents: true, add_to_wallet: false });
  expect(await call("listlockunspent")).toHaveLength(1);
  expect(await withRpc(await reopen()).call("listlockunspent")).toHaveLength(persistsCoinLocks ? 1 : 0);
});
