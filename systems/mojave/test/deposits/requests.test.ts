import { fromHex, serveMethods, toHex } from "@coracle/evm";
import { expect, it, onTestFinished } from "vitest";
import { watchedAddress, watchForGood, watchUnpaid } from "../../src/bridge/deposits/watch-list.ts";
import { withDeposits } from "../../src/deposits/methods.ts";
import { parseAccount } from "../../src/deposits/requests.ts";
import { memoryRecords } from "../support/records.ts";

it("a flood of requests replaces the oldest unpaid addresses, but none that was paid or asked for again", () => {
  const [records, address] = [memoryRecords(), { to: "0x01", vault: "0x02" }];
  const scripts = [..."0123456789"].map((digit) => `0x5120${digit.repeat(64)}`);
  const ask = (index: number) => records.write(watchUnpaid(records, scripts[index], address, 3n));
  ask(0);
  records.write([watchForGood(scripts[0], address)]);
  for (const index of [1, 2, 3, 1, 4, 1, 5, 6]) ask(index);
  expect([...scripts.keys()].filter((index) => watchedAddress(records, fromHex(scripts[index])))).toEqual([0, 1, 5, 6]);
  expect([...records.copy()]).toHaveLength(1 + 2 * 3);
});

it("a standby gives the leader's answer, and an account with a wrong checksum gets no address", async () => {
  const service = { addressFor: async (account) => toHex(parseAccount(account)) };
  const leader = withDeposits({ methods: [] }, service, () => undefined);
  const listener = await serveMethods(leader.call, { host: "127.0.0.1", port: 0 });
  onTestFinished(() => listener.close());
  const standby = withDeposits({ methods: [] }, {}, () => `http://127.0.0.1:${listener.port}`);
  const account = "0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAed";
  expect(await standby.call("moj_getDepositAddress", [account])).toBe(account.toLowerCase());
  const refusal = { code: -32602, message: expect.stringContaining("wrong checksum") };
  await expect(standby.call("moj_getDepositAddress", [account.replace("60", "06")])).rejects.toMatchObject(refusal);
});
