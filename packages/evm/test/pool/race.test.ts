import { Random } from "@coracle/sim";
import { expect, it } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import { PoolError } from "../../src/pool/errors.ts";
import { Pool } from "../../src/pool/pool.ts";
import { accounts, address, head, transfer } from "./support.ts";
import { NaivePool } from "./twin.ts";

const limits = { transactions: 24, bytes: 3_000, perSender: 8 };

function race(seed: number): void {
  const random = new Random(seed);
  const state = accounts(20_000_000n);
  const pool = new Pool(head, state.read, limits);
  const twin = new NaivePool(limits, state.read);
  let baseFee = 10n;
  const add = () => {
    const sender = random.int(7);
    const tip = 1n + BigInt(random.int(60));
    const nonce = state.read(address(sender)).nonce + BigInt(random.int(9) - 1);
    const transaction = transfer(sender, nonce < 0n ? 0n : nonce, {
      maxPriorityFeePerGas: tip,
      maxFeePerGas: tip + BigInt(random.int(60)),
      value: BigInt(random.int(3_000_000)),
    });
    const size = 50 + random.int(200);
    const isTaken = twin.add(transaction, size, baseFee);
    if (isTaken) pool.add(transaction, size, 0);
    else expect(() => pool.add(transaction, size, 0), `seed ${seed}`).toThrow(PoolError);
  };
  const mine = () => {
    const touched = [0, 1, 2].map(() => address(random.int(7)));
    for (const sender of touched)
      state.set(sender, {
        nonce: state.read(sender).nonce + BigInt(random.int(4)),
        balance: BigInt(random.int(25_000_000)),
      });
    baseFee = BigInt(random.int(40));
    twin.advance();
    pool.advance({ ...head, baseFee }, touched);
  };
  for (let step = 0; step < 200; step++) {
    if (random.chance(0.95)) add();
    else mine();
    if (step % 4 > 0) continue;
    const best = [];
    for (const order = pool.best(); order.peek(); order.take()) best.push(order.peek()?.transaction);
    const hashes = (list: readonly ({ hash: Uint8Array } | undefined)[]) => list.map((one) => one && toHex(one.hash));
    expect(hashes(best), `seed ${seed}, step ${step}`).toEqual(hashes(twin.best(baseFee)));
    const { pending, queued } = pool.content();
    expect(hashes([...pending, ...queued]).sort()).toEqual(hashes(twin.items.map((item) => item.transaction)).sort());
    expect(pool.size).toEqual({
      all: twin.items.length,
      pending: pending.length,
      bytes: twin.items.reduce((sum, { size }) => sum + size, 0),
    });
  }
}

it("the pool holds and orders the same transactions as a naive reference implementation", () => {
  for (let seed = 1; seed <= 12; seed++) race(seed);
});
