import { describe, expect, it } from "vitest";
import { type Transaction, txid } from "../../src/primitives/transaction.ts";
import { runToEnd } from "../../src/time-slices.ts";
import type { OwnedScript } from "../../src/wallet/keys/key-pool.ts";
import { TxStore } from "../../src/wallet/tx-store/tx-store.ts";
import { coinbase, genesis, makeBlock, payment, scriptOf } from "../chain/support/blocks.ts";

const [OURS, NEXT, THEIRS] = [1, 2, 3];

const pay = (from: Transaction, owner: number): Transaction =>
  payment([{ hash: txid(from), index: 0 }], [{ value: 1, script: scriptOf(owner) }]);

/** The transaction store has screened a block of these transactions. Once `OURS` is paid, `NEXT` is its own too. */
function screened(transactions: readonly Transaction[], before: readonly Transaction[] = []) {
  const owners = new Set([OURS]);
  const lookups = { count: 0 };
  const ownerOf = (script: Buffer) => {
    lookups.count++;
    const isOurs = [...owners].some((owner) => scriptOf(owner).equals(script));
    return isOurs ? ({ branch: { isChange: false }, script } as unknown as OwnedScript) : undefined;
  };
  const txStore = new TxStore({ now: () => 0, ownerOf, onPaid: () => void owners.add(NEXT) });
  for (const tx of before) txStore.poolAdded(tx);
  const block = makeBlock(genesis, { transactions });
  runToEnd(txStore.screen(block, () => owners.size));
  lookups.count = 0;
  const connect = () => txStore.connect(block, 1, Buffer.alloc(32, 1)).map(({ wtx }) => wtx.txid);
  return { txStore, lookups, connect };
}

describe("a wallet's TxStore, after pre-filtering a block for relevant transactions,", () => {
  const known = pay(coinbase(THEIRS), OURS);

  it("skips an unrelated transaction without looking up its scripts again", () => {
    const other = pay(coinbase(THEIRS), THEIRS);
    const { txStore, lookups, connect } = screened([other]);
    txStore.poolAdded(other);
    expect(connect()).toEqual([]);
    expect(lookups.count).toBe(0);
  });

  it("finds a coin that is received and spent in the block", () => {
    const received = pay(coinbase(THEIRS), OURS);
    const both = [received, pay(received, THEIRS)];
    expect(screened(both, [known]).connect()).toEqual(both.map(txid));
  });

  it("finds a payment to a script that an earlier payment in the block has added", () => {
    const both = [pay(coinbase(THEIRS), OURS), pay(coinbase(THEIRS), NEXT)];
    expect(screened(both).connect()).toEqual(both.map(txid));
  });

  it.each(["before", "after"])("finds the conflict with a payment that came %s the pre-filtering", (when) => {
    const source = coinbase(THEIRS);
    const lost = pay(source, OURS);
    const { txStore, connect } = screened([pay(source, THEIRS)], when === "before" ? [known, lost] : [known]);
    if (when === "after") txStore.poolAdded(lost);
    connect();
    expect([...txStore.wtxs()].map((wtx) => txStore.state(wtx))).toEqual(["mempool", "conflicted"]);
  });
});
