import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { openCopy } from "../../src/chain/copy.ts";
import { openChain } from "../../src/chain/open.ts";
import { blocksOfCopy, completeCopy, verifyCopiedBlock, verifyPartialCopy } from "../../src/chain/partial-copy.ts";
import { genesis, mineTransfers } from "./support.ts";

const dir = tempDir(beforeEach, afterEach);

it.each([
  ["whole", undefined],
  ["pruned", (head) => head - 8n],
])("a copy of a %s chain and the blocks that it leaves out make the whole copy", async (_, keepFrom) => {
  const chain = await openChain({ dir: join(dir, "chain"), genesis, keepFrom, isTemporary: true });
  mineTransfers(chain, 20);
  await chain.close();
  const copy = openCopy(join(dir, "chain"));
  const served = blocksOfCopy(copy);
  expect(served.oldest > 1).toBe(keepFrom !== undefined);
  const whole = Buffer.concat([...copy.items()]);
  for (const after of [1, served.oldest - 1, served.oldest, 17, 19]) {
    const items = [...copy.items({ after })];
    const { gap } = await verifyPartialCopy(Readable.from(items), { after, genesis });
    const older = [...served.blocks(gap ? (gap.first ?? 1) : after + 1, after)].reverse();
    if (older.length > 0) expect(verifyCopiedBlock(older[0]).hash).toBe(gap.hash);
    const completed = await buffer(completeCopy(Readable.from(items), 20 - after, Readable.from([older])));
    expect(completed.equals(whole), `after ${after}`).toBe(true);
  }
  await copy.close();
});
