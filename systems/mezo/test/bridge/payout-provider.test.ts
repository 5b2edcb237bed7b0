/** Providers that are slow, cut their answers, or limit the fee of one transaction. */
import { expect, it } from "vitest";
import { PayoutRpc } from "../../src/bridge/payout-rpc.ts";
import { PayoutSearch } from "../../src/bridge/payout-search.ts";
import { PayoutSender } from "../../src/bridge/payout-sender.ts";
import { MezoError } from "../../src/errors.ts";

const word = (number: number) => `0x${number.toString(16).padStart(64, "0")}`;
const sought = (count: number) =>
  Array.from({ length: count }, (_, at) => ({ sequence: BigInt(at + 1), lowestBlock: 0 }));

it("a search for old logs delays a round of payouts by at most one slow request", async () => {
  let now = 0;
  const logs = async (_: number, to: number) => {
    now += 10_000;
    return { from: to - 99, payouts: new Map() };
  };
  await new PayoutSearch({ logs }, () => now).step(sought(1), 1_000_000);
  expect(now).toBe(10_000);
});

it("all payouts are found even if the provider silently truncates its answers", async () => {
  // Payout n is in block n.
  const request = async (_: string, [{ fromBlock, toBlock }]) => {
    const from = Math.max(1, Number(fromBlock));
    const length = Math.min(1_000, Number(toBlock) + 1 - from);
    return Array.from({ length }, (_, at) => ({ topics: ["", word(from + at), word(7)], data: word(1) }));
  };
  const chain = new PayoutRpc({ node: { request }, bridge: `0x${"11".repeat(20)}` } as never);
  const search = new PayoutSearch(chain, () => 0);
  await search.step(sought(2_500), 2_500);
  expect(sought(2_500).filter(({ sequence }) => search.fingerprintOf(sequence) === undefined)).toEqual([]);
});

it("a gas price that the provider refuses as too high is lowered when the base fee falls", async () => {
  const taken: bigint[] = [];
  const chain = {
    account: async () => ({ address: "", nonce: 0, balance: 10n ** 30n }),
    estimateGas: async () => 1n,
    suggestedPriorityFee: async () => 1n,
    send: async (_, { maxFee }) => {
      if (maxFee > 210n) throw new MezoError("invalid", "tx fee (1.20 ether) exceeds the configured cap (1.00 ether)");
      taken.push(maxFee);
      return { nonce: 0, hash: "0x1" };
    },
  };
  const sender = new PayoutSender(chain as never, 1_000n, { info() {} });
  const step = (number: number, baseFee: bigint) =>
    sender.step({ number, baseFee } as never, async () => ({ payouts: [] }) as never);
  await step(1, 100n);
  await expect(step(100, 10n)).rejects.toThrow("exceeds the configured cap");
  await step(101, 10n);
  expect(taken).toEqual([201n, 21n]);
});
