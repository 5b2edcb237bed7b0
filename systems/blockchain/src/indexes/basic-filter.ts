/**
 * The basic filter of a block (BIP 158): the scripts of the outputs that it creates and spends. A light client looks in
 * it for its own scripts, and fetches only blocks that may concern it.
 */
import type { Coin } from "../chain/types.ts";
import type { Block } from "../primitives/block.ts";
import { hashKey, sha256d } from "../primitives/hash.ts";
import { op } from "../script/opcodes.ts";
import { eachSteps, type Steps } from "../time-slices.ts";
import { encodeSet, hasAny } from "./coded-set.ts";

const KEY_BYTES = 16;
const keyOf = (blockHash: Buffer): Buffer => blockHash.subarray(0, KEY_BYTES);

/** `spent` are the coins that each transaction spends. */
export function* basicFilter(block: Block, blockHash: Buffer, spent: readonly (readonly Coin[])[]): Steps<Buffer> {
  const scripts = new Map<string, Buffer>();
  const add = (script: Buffer): void => {
    if (script.length > 0) scripts.set(hashKey(script), script);
  };
  yield* eachSteps(block.transactions, ({ outputs }, position) => {
    for (const { script } of outputs) if (script[0] !== op.OP_RETURN) add(script);
    for (const { script } of spent[position] ?? []) add(script);
  });
  return yield* encodeSet([...scripts.values()], keyOf(blockHash));
}

/** Whether the filter probably has any of the scripts. */
export const filterMatches = (filter: Buffer, blockHash: Buffer, scripts: readonly Buffer[]): boolean =>
  hasAny(filter, keyOf(blockHash), scripts);

export const filterHash = (filter: Buffer): Buffer => sha256d(filter);

/** A filter's header commits to the filter and to all filters before it (BIP 157). */
export const filterHeader = (hash: Buffer, previous: Buffer): Buffer => sha256d(Buffer.concat([hash, previous]));
