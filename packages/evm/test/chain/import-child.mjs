// Imports blocks into a folder, and reports each that it has added, until it is killed.
import { readFileSync, writeSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { decodeBlock } from "../../dist/block/block.js";
import { rlpItems } from "../../dist/chain/import.js";
import { openChain } from "../../dist/chain/open.js";

const [dir, genesis, file, waitAt] = process.argv.slice(2);
const chain = await openChain({ dir, genesis: JSON.parse(readFileSync(genesis, "utf8")) });
for await (const item of rlpItems([readFileSync(file)])) {
  chain.import(decodeBlock(item));
  writeSync(1, `${chain.head.number}\n`);
  // On a busy machine, the kill may come late.
  if (chain.head.number === BigInt(waitAt)) await setTimeout(60_000);
}
writeSync(1, "done\n");
