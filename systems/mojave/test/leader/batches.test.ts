import { ChainNode, fromInteger } from "@coracle/evm";
import { expect, it } from "vitest";
import { decodeBatch, encodeBatch, lastBatch } from "../../src/batch/batch.ts";
import { batchLimits, createBatchProducer } from "../../src/leader/batches.ts";
import { recordNames } from "../../src/records/names.ts";
import { tempChain } from "../support/temporary.ts";
import { testTerm } from "../support/term.ts";

const chain = await tempChain();
const node = new ChainNode(chain);

const batches = ({ records }) =>
  [...records.list("batch/")].map(([, value]) => {
    const { number, first, last } = decodeBatch(value);
    return [number, first, last].map(Number);
  });

it("batches are contiguous across leader changes, and have no more blocks than a prover accepts", async () => {
  const limits = { blocks: 3, busyBlocks: 3, gas: 10n ** 9n, bytes: 1 << 20 };
  const producer = createBatchProducer({ batchMs: 10_000, limits });
  let term = testTerm(chain);
  const run = () => producer.run(term);
  let running = run();
  const mine = (timestamp) => node.mine({ timestamp: BigInt(timestamp) });
  // At first there is no news, and then it is too early for a batch.
  mine(1);
  await term.nextChange(5);
  expect(batches(term)).toEqual([]);
  mine(11);
  await expect.poll(() => batches(term)).toEqual([[1, 1, 2]]);

  term.end();
  await running;
  // While nobody makes batches, the chain grows by more blocks than fit into one.
  for (const timestamp of [12, 13, 14, 15, 16]) mine(timestamp);
  term = term.next();
  running = run();
  await expect.poll(() => batches(term)).toHaveLength(2);
  expect(batches(term)[1]).toEqual([2, 3, 5]);
  mine(30);
  await expect.poll(() => batches(term)).toHaveLength(3);
  expect(batches(term)[2]).toEqual([3, 6, 8]);
  const [, last] = [...term.records.list("batch/", { isReversed: true })][0];
  expect(decodeBatch(last).hash).toEqual(chain.headHash);

  // An operator ends a batch before its time, and only that one.
  await term.record([[recordNames.batchWanted, fromInteger(9n)]]);
  mine(31);
  await expect.poll(() => batches(term)[3]).toEqual([4, 9, 9]);
  mine(32);
  await term.nextChange(5);
  mine(50);
  await expect.poll(() => batches(term)[4]).toEqual([5, 10, 11]);
  term.end();
  await running;
});

it("a batch of empty blocks closes at its time limit, and one of non-empty blocks at its block limit", async () => {
  const term = testTerm(chain);
  const { number: last, stateRoot, timestamp } = chain.head;
  const before = { number: 1n, first: 1n, last, parentHash: chain.genesisHash, hash: chain.headHash, stateRoot };
  await term.record([[recordNames.batch(1n), encodeBatch(before)]]);
  const limits = { ...batchLimits(300_000, 1000), busyBlocks: 2 };
  const running = createBatchProducer({ batchMs: 300_000, limits }).run(term);
  const size = () => Number(lastBatch(term.records).last - lastBatch(term.records).first + 1n);
  for (let second = 1n; second <= 301n; second++) node.mine({ timestamp: timestamp + second });
  await term.record([]);
  await expect.poll(() => batches(term)).toHaveLength(2);
  expect(size()).toBe(301);

  const withdrawals = [{ index: 0n, validatorIndex: 0n, address: new Uint8Array(20), amount: 1n }];
  for (let second = 302n; second <= 304n; second++) node.mine({ timestamp: timestamp + second, withdrawals });
  await expect.poll(() => batches(term)).toHaveLength(3);
  expect(size()).toBe(2);
  term.end();
  await running;
});
