import { statSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ChainNode } from "../../src/chain/node.ts";
import { openTestChain, testFolder } from "./support.ts";

it("an empty block takes less than 400 bytes on the disk", async () => {
  const dir = testFolder();
  const node = new ChainNode(await openTestChain({ dir }));
  const sizeAfter = (count: number) => {
    for (let index = 0; index < count; index++) node.mine({});
    return statSync(join(dir, "blocks", "data.mdb")).size;
  };
  const before = sizeAfter(200);
  expect((sizeAfter(800) - before) / 800).toBeLessThan(400);
});
