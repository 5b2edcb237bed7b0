/** Valid regtest blocks on any parent. */
import type { Chain, ChainEntry } from "../../../src/chain/types.ts";
import { type Block, blockHash } from "../../../src/primitives/block.ts";
import { txMerkleRoot } from "../../../src/primitives/merkle.ts";
import type { Transaction } from "../../../src/primitives/transaction.ts";
import { pushNumber } from "../../../src/script/parse.ts";
import { coinbaseWith, solved } from "../../consensus/blocks.ts";

let unique = 0;

/** Anybody can spend outputs with this script. */
export const OPEN_SCRIPT = Buffer.from([0x51]);

export function coinbase(height: number, value = Math.floor(50e8 / 2 ** Math.floor(height / 150))): Transaction {
  const extra = Buffer.alloc(5, 4);
  extra.writeUInt32LE(++unique, 1);
  return coinbaseWith(Buffer.concat([pushNumber(height), extra]), [{ value, script: OPEN_SCRIPT }]);
}

export interface Parent {
  readonly hash: Buffer;
  readonly height: number;
  readonly time: number;
}

export function makeBlock(parent: Parent, transactions: readonly Transaction[] = [], value?: number): Block {
  const all = [coinbase(parent.height + 1, value), ...transactions];
  const header = solved({
    version: 0x20000000,
    previous: parent.hash,
    merkleRoot: txMerkleRoot(all).root,
    time: parent.time + 1,
    bits: 0x207fffff,
    nonce: 0,
  });
  return { header, transactions: all };
}

export const parentOf = (block: Block, height: number): Parent => ({
  hash: blockHash(block.header),
  height,
  time: block.header.time,
});

export function makeLine(from: Parent, length: number): Block[] {
  const line: Block[] = [];
  let parent = from;
  for (let i = 0; i < length; i++) {
    const block = makeBlock(parent);
    line.push(block);
    parent = parentOf(block, parent.height + 1);
  }
  return line;
}

/** Makes blocks on the tip and adds them. */
export async function extend(chain: Chain, count: number): Promise<ChainEntry> {
  for (const block of makeLine(chain.tip, count)) {
    const result = await chain.addBlock(block);
    if (!result.ok) throw new Error(`${result.reason} ${result.detail}`);
  }
  return chain.tip;
}
