import { expect, it } from "vitest";
import { cacheBlocks } from "../../src/rpc/cached-chain.ts";

it("the block cache reads a requested block once, and does not cache a missing one", () => {
  const read: number[] = [];
  const missing = new Set([99]);
  const chain = cacheBlocks({
    block: ([number]) => {
      read.push(number);
      return missing.has(number) ? undefined : { number, transactions: [] };
    },
  } as never);
  const ask = (number) => chain.block(Uint8Array.of(number));
  for (let i = 0; i < 40; i++) for (const number of [1, i]) expect(ask(number)).toMatchObject({ number });
  expect(read.filter((number) => number === 1)).toHaveLength(1);
  ask(2);
  expect(read.filter((number) => number === 2)).toHaveLength(2);
  expect(ask(99)).toBeUndefined();
  missing.clear();
  expect(ask(99)).toMatchObject({ number: 99 });
});

it("the block cache evicts by size, not only by count", () => {
  const read: number[] = [];
  const block = ([number]) => {
    read.push(number);
    return { transactions: [{ encoded: { length: 40 << 20 } }] };
  };
  const chain = cacheBlocks({ block } as never);
  for (const number of [1, 1, 2, 2, 1]) chain.block(Uint8Array.of(number));
  expect(read).toEqual([1, 2, 1]);
});
