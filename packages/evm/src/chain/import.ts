import { decodeBlock } from "../block/block.ts";
import { EvmError } from "../errors.ts";
import type { Bytes } from "../types.ts";
import type { Chain } from "./chain.ts";

/** Far more than any real block has. A stream with a larger item does not consist of blocks. */
const MAX_BLOCK_BYTES = 64 << 20;

/**
 * Splits a stream into its RLP items, however the chunks are cut. Throws `malformed` if an item is not a list, is too
 * long, or is cut off.
 */
export async function* rlpItems(chunks: AsyncIterable<Bytes>): AsyncGenerator<Bytes> {
  let parts: Bytes[] = [];
  let size = 0;
  let neededBytes = 1;
  for await (const chunk of chunks) {
    parts.push(chunk);
    size += chunk.length;
    if (size < neededBytes) continue;
    let rest = Buffer.concat(parts);
    for (;;) {
      neededBytes = lengthOf(rest);
      if (rest.length < neededBytes) break;
      yield Uint8Array.from(rest.subarray(0, neededBytes));
      rest = rest.subarray(neededBytes);
    }
    parts = [rest];
    size = rest.length;
  }
  if (size > 0)
    throw new EvmError("malformed", `The stream ends within a block: ${size} bytes are left. It was cut off.`);
}

/** Returns the length of the list that begins here. If too few bytes are here to tell, returns how many are needed. */
function lengthOf(bytes: Bytes): number {
  const first = bytes[0];
  if (first === undefined) return 1;
  if (first < 0xc0) throw new EvmError("malformed", "This is not a stream of blocks in RLP: an item is not a list.");
  if (first <= 0xf7) return 1 + first - 0xc0;
  const digits = first - 0xf7;
  if (bytes.length < 1 + digits) return 1 + digits;
  const length = bytes.subarray(1, 1 + digits).reduce((sum, byte) => sum * 256 + byte, 0);
  if (length > MAX_BLOCK_BYTES)
    throw new EvmError("malformed", `A block claims to have ${length} bytes; at most ${MAX_BLOCK_BYTES} are read.`);
  return 1 + digits + length;
}

export interface ImportResult {
  /** The number of blocks that were new, and of those that were already on the chain. */
  readonly added: number;
  readonly known: number;
}

/**
 * Adds the blocks of a stream in the format of `geth export`. Stops at the first invalid block; its error names the
 * height. Skips blocks that are already on the chain, so an interrupted import can be started again.
 */
export async function importBlocks(
  chain: Chain,
  chunks: AsyncIterable<Bytes>,
  { signal }: { readonly signal?: AbortSignal } = {},
): Promise<ImportResult> {
  let [added, known] = [0, 0];
  for await (const item of rlpItems(chunks)) {
    signal?.throwIfAborted();
    const block = decodeBlock(item);
    // Known blocks are normal: exports often begin with the genesis block.
    if (chain.import(block)) added++;
    else known++;
    // Wait for the disk now and then, because otherwise unwritten blocks would fill the memory.
    if (added % 256 === 255) await chain.flush();
  }
  await chain.flush();
  return { added, known };
}
