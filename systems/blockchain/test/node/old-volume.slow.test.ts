import { join } from "node:path";
import { copyVolume, until } from "@coracle/testing";
import { expect, it } from "vitest";
import { openWholeNode } from "../support/whole-node.ts";

it("a waiting payment is sent again once an older chain has caught up with it", { timeout: 60_000 }, async () => {
  let node = await openWholeNode();
  const { dir } = node;
  const mine = (count) => node.call("generatetodescriptor", count, "raw(51)");
  await node.call("createwallet", "savings");
  const address = await node.call("getnewaddress");
  await node.call("generatetoaddress", 1, address);
  await node.stop();
  copyVolume(join(dir, "data"), join(dir, "old"));
  node = await openWholeNode([], { dir });
  await mine(100);
  const txid = await node.call("sendtoaddress", address, 1);
  const blocks = await Promise.all(Array.from({ length: 100 }, (_, i) => node.chain.block(node.chain.at(i + 2))));
  await node.stop();

  copyVolume(join(dir, "old"), join(dir, "data"));
  node = await openWholeNode([], { dir });
  expect(node.mempool.size).toBe(0);
  for (const block of blocks) await node.chain.addBlock(block);
  await until(() => node.mempool.size > 0, "the payment", 10_000);
  expect(await node.call("getrawmempool")).toEqual([txid]);
});
