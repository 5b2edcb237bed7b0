/** Bitcoin Core's published vectors for block filters. */
import { expect, test } from "vitest";
import type { Coin } from "../../src/chain/types.ts";
import { basicFilter, filterHash, filterHeader } from "../../src/indexes/basic-filter.ts";
import { decodeBlock } from "../../src/primitives/block.ts";
import { hashFromText, hashText } from "../../src/primitives/hash.ts";
import { runToEnd } from "../../src/time-slices.ts";
import { rowsOf, vectorPath } from "../script/core-vectors.ts";

type Row = [
  height: number,
  hash: string,
  block: string,
  spent: string[],
  previous: string,
  filter: string,
  header: string,
];

const path = vectorPath("blockfilters.json");

test.skipIf(path === undefined)("blockfilters.json: each block has its filter and header", () => {
  const rows = rowsOf(path as string) as Row[];
  expect(rows.length).toBeGreaterThan(5);
  const found = rows.map(([, hash, block, spent, previous]) => {
    const coins = spent.map(
      (script): Coin => ({ script: Buffer.from(script, "hex"), value: 0, height: 0, isCoinbase: false }),
    );
    const filter = runToEnd(basicFilter(decodeBlock(Buffer.from(block, "hex")), hashFromText(hash) as Buffer, [coins]));
    const header = filterHeader(filterHash(filter), hashFromText(previous) as Buffer);
    return [filter.toString("hex"), hashText(header)];
  });
  expect(found).toEqual(rows.map(([, , , , , filter, header]) => [filter, header]));
  console.info(`blockfilters.json: ${rows.length} blocks`);
});
