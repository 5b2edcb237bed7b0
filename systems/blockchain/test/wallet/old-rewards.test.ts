/** A wallet's store beside an index of ten million rewards, of which the test counts the reads. */
import { describe, expect, it } from "vitest";
import { balancesOf } from "../../src/wallet/tx-store/balance.ts";
import { MAX_CANDIDATES } from "../../src/wallet/tx-store/old-rewards.ts";
import { TxStore } from "../../src/wallet/tx-store/tx-store.ts";

const COUNT = 10_000_000;

/** Reward n is in block n + 1. `totalOf` is the value of the rewards up to a number. */
function openStore(totalOf: (number: number) => number) {
  const index = {
    reads: 0,
    endOf: () => ({ height: COUNT, count: COUNT }),
    heightOf: (txid) => txid.readUInt32BE() + 1,
    at(_script, number) {
      index.reads++;
      const txid = Buffer.alloc(32);
      txid.writeUInt32BE(number);
      const total = totalOf(number);
      return { txid, wtxid: txid, height: number + 1, vout: 0, value: total - totalOf(number - 1), total };
    },
  };
  const txStore = new TxStore({ now: () => 0, ownerOf: () => undefined, rewards: index });
  txStore.oldRewards.open({ script: Buffer.of(0x51), branch: {} }, 0, COUNT);
  return { txStore, index };
}

describe("a wallet with ten million old rewards", () => {
  it("reads few of them for its balance, a page of its history, and coin selection", () => {
    const { txStore, index } = openStore((number) => 7 * (number + 1));
    expect(balancesOf(txStore, { height: COUNT + 300, coinbaseMaturity: 100 }).trusted).toBe(7 * COUNT);
    expect(txStore.timeline.page(COUNT - 3, 5).wtxs.map(({ block }) => block.height)).toEqual([3, 2, 1]);
    expect([...txStore.oldRewards.candidates(0, new Set())]).toHaveLength(MAX_CANDIDATES);
    expect(index.reads).toBeLessThan(MAX_CANDIDATES + 1000);
  });

  it("finds the one that is worth something among them", () => {
    const { txStore, index } = openStore((number) => (number >= 9_000_000 ? 5000 : 0));
    expect([...txStore.oldRewards.candidates(0, new Set())].map(({ credit }) => credit.value)).toEqual([5000]);
    expect(index.reads).toBeLessThan(100);
  });

  it("finds one after the other by their ids without a search for each, and others with one", () => {
    const { txStore, index } = openStore((number) => number + 1);
    const numbers = [...Array.from({ length: 100 }, (_, at) => 5000 + at), 17, COUNT - 1, 0];
    const keys = numbers.map((number) => index.at(undefined, number).txid.toString("latin1"));
    index.reads = 0;
    expect(keys.map((key) => txStore.wtx(key).block.height - 1)).toEqual(numbers);
    expect(index.reads).toBeLessThan(500);
  });

  it("refuses to list them all, but lists a range", () => {
    const { oldRewards } = openStore((number) => number + 1).txStore;
    expect(() => oldRewards.requireListable({})).toThrow("Ask for a range of confirmations");
    expect(() => oldRewards.requireListable({ minHeight: 5000, maxHeight: 6000 })).not.toThrow();
  });
});
