import { describe, expect, it } from "vitest";
import { Pool } from "../../src/pool/pool.ts";
import { accounts, address, head, transfer } from "./support.ts";

const fresh = (limits = {}, state = accounts()) => new Pool(head, state.read, limits);
const refusal = (action: () => unknown): string => {
  try {
    action();
  } catch (error) {
    return (error as Error).message;
  }
  return "taken";
};

describe("the transaction pool", () => {
  it("yields the best-paying transactions first, and each sender's in nonce order", () => {
    const pool = fresh();
    const [cheap, dear] = [transfer(1, 0, { maxPriorityFeePerGas: 1n }), transfer(1, 1, { maxPriorityFeePerGas: 90n })];
    const other = transfer(2, 0, { maxPriorityFeePerGas: 3n });
    for (const one of [dear, cheap, other]) pool.add(one, 100, 0);
    const order = [];
    for (const best = pool.best(); best.peek(); best.take()) order.push(best.peek()?.transaction);
    expect(order).toEqual([other, cheap, dear]);
  });

  it("orders by the effective tip above the base fee, not by the offered one", () => {
    const pool = fresh();
    const capped = transfer(1, 0, { maxFeePerGas: 12n, maxPriorityFeePerGas: 12n });
    const honest = transfer(2, 0, { maxPriorityFeePerGas: 3n });
    const late = transfer(3, 0, { maxFeePerGas: 9n });
    for (const one of [capped, honest, late]) pool.add(one, 100, 0);
    const best = pool.best();
    expect(best.peek()?.transaction).toBe(honest);
    best.take();
    expect(best.peek()?.transaction).toBe(capped);
    best.take();
    expect(best.peek()).toBeUndefined();
  });

  it("queues transactions behind a nonce gap, and makes them pending when the gap is filled", () => {
    const pool = fresh();
    const [first, second, third] = [0, 1, 2].map((nonce) => transfer(1, nonce));
    expect(pool.add(third, 100, 0).pending).toEqual([]);
    expect(pool.add(second, 100, 0).pending).toEqual([]);
    expect(pool.content()).toEqual({ pending: [], queued: [second, third] });
    expect(pool.nextNonce(address(1))).toBe(0n);
    expect(pool.add(first, 100, 0).pending).toEqual([first, second, third]);
    expect(pool.nextNonce(address(1))).toBe(3n);
  });

  it("refuses with geth's messages", () => {
    const state = accounts(1_000_000_000n);
    state.set(address(9), { nonce: 7n });
    const pool = fresh({ minimumTip: 1n, perSender: 2 }, state);
    const known = transfer(1, 0);
    pool.add(known, 100, 0);
    const add = (transaction = known, size = 100) => refusal(() => pool.add(transaction, size, 0));
    expect(add()).toBe("already known");
    expect(add(transfer(1, 0, { maxFeePerGas: 109n, maxPriorityFeePerGas: 6n }))).toBe(
      "replacement transaction underpriced",
    );
    expect(add(transfer(9, 6))).toBe("nonce too low: next nonce 7, tx nonce 6");
    expect(add(transfer(2, 0, { value: 1_000_000_000n }))).toBe(
      "insufficient funds for gas * price + value: balance 1000000000, tx cost 1002100000, overshot 2100000",
    );
    expect(add(transfer(2, 0, { gasLimit: 20_999n }))).toBe("intrinsic gas too low: gas 20999, minimum needed 21000");
    expect(add(transfer(2, 0, { gasLimit: 16_777_217n }))).toMatch(/^transaction gas limit too high/);
    expect(add(transfer(2, 0, { data: new Uint8Array(2000), gasLimit: 30_000n }))).toBe(
      "insufficient gas for floor data gas cost: gas 30000, minimum needed 41000",
    );
    expect(add(transfer(2, 0, { maxPriorityFeePerGas: 0n }))).toBe(
      "transaction gas price below minimum: gas tip cap 0, minimum needed 1",
    );
    expect(add(transfer(2, 0, { maxPriorityFeePerGas: 101n }))).toMatch(
      /^max priority fee per gas higher than max fee/,
    );
    expect(add(transfer(2, 0), 200_000)).toBe("oversized data: transaction size 200000, limit 131072");
    expect(add(transfer(2, 0, { type: 9 }))).toMatch(/^transaction type not supported/);
    pool.add(transfer(1, 1), 100, 0);
    expect(add(transfer(1, 2))).toBe("account limit exceeded: pooled 2 txs");
    expect(pool.size).toEqual({ all: 2, pending: 2, bytes: 200 });
  });

  it("refuses transactions that no block could include", () => {
    const pool = new Pool({ ...head, gasLimit: 100_000n }, accounts().read);
    expect(refusal(() => pool.add(transfer(1, 0, { gasLimit: 100_001n }), 100, 0))).toBe("exceeds block gas limit");
  });

  it("replaces a transaction with one whose fee cap and tip are both 10% higher", () => {
    const pool = fresh();
    const [old, next] = [transfer(1, 0), transfer(1, 0, { maxFeePerGas: 110n, maxPriorityFeePerGas: 6n })];
    pool.add(old, 100, 0);
    expect(pool.add(next, 100, 0)).toEqual({ pending: [next], replaced: old });
    expect(pool.get(old.hash)).toBeUndefined();
    expect(pool.content().pending).toEqual([next]);
  });

  it("counts the cost of a sender's pooled transactions against the balance", () => {
    const pool = fresh({}, accounts(3_000_000n));
    pool.add(transfer(1, 0), 100, 0);
    expect(refusal(() => pool.add(transfer(1, 1), 100, 0))).toBe(
      "insufficient funds for gas * price + value: balance 3000000, queued cost 2100000, tx cost 2100000, overshot 1200000",
    );
  });

  it("when full, evicts queued and cheap transactions, highest nonce first, and refuses underpriced ones", () => {
    const pool = fresh({ transactions: 3 });
    const [gapped, low, lowNext] = [transfer(1, 5), transfer(2, 0, { maxPriorityFeePerGas: 2n }), transfer(2, 1)];
    for (const one of [gapped, low, lowNext]) pool.add(one, 100, 0);
    const good = transfer(3, 0);
    pool.add(good, 100, 0);
    expect(pool.get(gapped.hash)).toBeUndefined();
    const poor = transfer(4, 0, { maxPriorityFeePerGas: 1n });
    expect(refusal(() => pool.add(poor, 100, 0))).toBe("transaction underpriced");
    expect(refusal(() => pool.add(transfer(4, 1), 100, 0))).toBe("future transaction tries to replace pending");
    pool.add(transfer(5, 0), 100, 0);
    expect(pool.get(lowNext.hash)).toBeUndefined();
    expect(pool.get(low.hash)).toBe(low);
  });

  it("is unchanged when a larger replacement does not fit", () => {
    const pool = fresh({ bytes: 300 });
    const old = transfer(1, 0, { maxPriorityFeePerGas: 1n });
    pool.add(old, 100, 0);
    pool.add(transfer(2, 0), 200, 0);
    expect(refusal(() => pool.add(transfer(1, 0, { maxFeePerGas: 200n, maxPriorityFeePerGas: 2n }), 101, 0))).toBe(
      "transaction underpriced",
    );
    expect(pool.get(old.hash)).toBe(old);
    expect(pool.size).toEqual({ all: 2, pending: 2, bytes: 300 });
  });

  it("after a new block, drops mined transactions and those that the sender can no longer afford", () => {
    const state = accounts();
    const pool = fresh({}, state);
    const [done, dear, last] = [transfer(1, 0), transfer(1, 1, { value: 10n ** 17n }), transfer(1, 2)];
    for (const one of [done, dear, last]) pool.add(one, 100, 0);
    state.set(address(1), { nonce: 1n, balance: 10n ** 16n });
    expect(pool.advance(head, [address(1)])).toEqual([done, dear]);
    expect(pool.content()).toEqual({ pending: [], queued: [last] });
  });

  it("expires transactions that stay queued behind a nonce gap", () => {
    const pool = fresh({ queuedMs: 1000 });
    const [gapped, pending] = [transfer(1, 1), transfer(2, 0)];
    for (const one of [gapped, pending]) pool.add(one, 100, 0);
    expect(pool.expire(999)).toEqual([]);
    expect(pool.expire(1000)).toEqual([gapped]);
    expect(pool.size.all).toBe(1);
  });
});
