import { expect, it } from "vitest";
import { decodeTransaction } from "../../src/primitives/transaction.ts";
import { openRpc } from "./support/rpc.ts";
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
