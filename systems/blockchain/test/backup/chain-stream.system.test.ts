import { Readable } from "node:stream";
import { expect, it } from "vitest";
import { type NodeClient, readChain, streamChain } from "../../src/copies/chain-stream.ts";
import { blockHash, decodeBlock } from "../../src/primitives/block.ts";
import { openWholeNode } from "../support/whole-node.ts";

const HEIGHT = 140;

async function hashesOf(node: NodeClient): Promise<Buffer[]> {
  const { blocks } = await readChain(streamChain(node));
  return (await Readable.from(blocks).toArray()).map((bytes) => blockHash(decodeBlock(bytes).header));
}

it("a copy fetches small blocks in few requests, and has the same blocks if some of those fail", async () => {
  const { call, tryBatch, chain } = await openWholeNode();
  await call("generatetodescriptor", HEIGHT, "raw(51)");
  const expected = Array.from({ length: HEIGHT }, (_, index) => chain.at(index + 1).hash);
  let batches = 0;
  const withBatches = (fails: (number: number) => boolean): NodeClient => ({
    call,
    // A call that the node refuses spoils the batch.
    tryBatch: (method, paramLists) => tryBatch(method, fails(++batches) ? [...paramLists, [-1]] : paramLists),
  });
  expect(await hashesOf(withBatches(() => false))).toEqual(expected);
  expect(batches).toBeLessThan(15);
  expect(await hashesOf(withBatches((number) => number % 5 === 0))).toEqual(expected);
});
