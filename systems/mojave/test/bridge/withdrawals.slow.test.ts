import { ChainNode, randomAccounts } from "@coracle/evm";
import { describe, expect, it } from "vitest";
import { compiled } from "../../contracts/compile.mjs";
import { WITHDRAWALS_ADDRESS, withdrawalsIn } from "../../src/bridge/withdrawals/withdrawals.ts";
import { tempChain } from "../support/temporary.ts";
import { withdraw } from "../support/withdraw.ts";

const [payer] = randomAccounts(1);
const node = new ChainNode(await tempChain([payer]));

it("the committed withdrawal contract matches what its Solidity source compiles to", async () => {
  const { readFileSync } = await import("node:fs");
  const committed = readFileSync(new URL("../../src/bridge/withdrawals/contract.ts", import.meta.url), "utf8");
  const plain = (text) => text.replace(/[\s",]/g, "");
  expect(plain(committed)).toBe(plain(compiled()));
  // solc alone takes seconds to load.
}, 60_000);

describe("withdrawals", () => {
  it("are found in a block's receipts, with the data needed to pay them on Bitcoin", () => {
    const to = "bcrt1p8wpt9v4frpf3tkn0srd97pksgsxc5hs52lafxwru9kgeephvs7rqjeprhg";
    expect(withdrawalsIn(withdraw(node, payer, 25_000_000n, to))).toEqual([
      { number: 0n, from: payer.address, satoshis: 25_000_000n, to },
    ]);
    expect(withdrawalsIn(withdraw(node, payer, 10_000n, "anything"))).toEqual([
      { number: 1n, from: payer.address, satoshis: 10_000n, to: "anything" },
    ]);
  });

  it("name a fee limit after their address, but only once the chain has that rule", () => {
    const receipts = withdraw(node, payer, 50_000n, "address?maxfee=1000");
    expect(withdrawalsIn(receipts, true)).toMatchObject([{ to: "address", maxFee: 1_000n }]);
    expect(withdrawalsIn(receipts, false)).toMatchObject([{ to: "address?maxfee=1000" }]);
  });

  it("that can't be paid make the contract revert, so the sender keeps the coins", () => {
    const before = node.chain.state.account(WITHDRAWALS_ADDRESS).balance;
    for (const [satoshis, to] of [
      [9_999n, "too little"],
      [1_000_000n, "x".repeat(91)],
    ]) {
      const receipts = withdraw(node, payer, satoshis, to);
      expect(receipts).toHaveLength(1);
      expect(receipts[0].status).toBe(0);
      expect(withdrawalsIn(receipts)).toEqual([]);
    }
    expect(node.chain.state.account(WITHDRAWALS_ADDRESS).balance).toBe(before);
  });
});
