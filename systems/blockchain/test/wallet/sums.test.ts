import { expect, it } from "vitest";
import { foreignPayment } from "./support/chain.ts";
import { openRpc } from "./support/rpc.ts";
import { strangersAddress } from "./support/wallets.ts";

it("locking immature or untrusted coins adds nothing to the balance", async () => {
  const { call, chain, pool, scriptOf } = await openRpc();
  const script = scriptOf(await call("getnewaddress"));
  chain.mine(script);
  pool.add(foreignPayment([{ value: 1e8, script }], 1));
  const groups = await call("listaddressgroupings");
  await call("lockunspent", false, await call("listunspent", 0, 999, [], true, { include_immature_coinbase: true }));
  expect([await call("getbalance", "*", 1), await call("getbalance", "*", 0, false, false)]).toEqual([50, 50]);
  expect(await call("listaddressgroupings")).toEqual(groups);
});

it("getreceivedbyaddress counts change, which listreceivedbyaddress leaves out", async () => {
  const { call } = await openRpc();
  await call("sendtoaddress", strangersAddress, 1);
  const [{ address, amount }] = await call("listunspent", 0);
  expect(await call("getreceivedbyaddress", address, 0)).toBe(amount);
  expect(await call("listreceivedbyaddress", 0)).toMatchObject([{ label: "mined" }]);
});
