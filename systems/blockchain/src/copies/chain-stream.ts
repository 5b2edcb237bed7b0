/**
 * A chain as a stream: the line `coracle-chain 1 NETWORK HEIGHT HASH`, then each block from height 1 on, after its size
 * in four bytes. The last block's hash covers all of them, and the height marks the end for a pipe that stays open.
 */
import { type NetworkName, networks } from "../consensus/params.ts";
import { BlockchainError } from "../errors.ts";
import { ByteQueue } from "../p2p/wire/byte-queue.ts";

export interface ChainTip {
  readonly network: NetworkName;
  readonly height: number;
  readonly hash: string;
}

export interface ChainStream {
  readonly tip: ChainTip;
  readonly blocks: AsyncIterable<Buffer>;
}

type Call = (method: string, ...params: unknown[]) => Promise<unknown>;

const MAX_LINE_BYTES = 200;
const MAX_BLOCK_BYTES = 4_000_000;
const BLOCKS_AT_ONCE = 4;
/** These newest blocks are fetched by hash, so that a reorg during the copy does not mix two branches. */
const PINNED_BLOCKS = 100;

/** Copies the active chain of a running node, through its JSON-RPC. */
export async function* streamChain(call: Call): AsyncGenerator<Buffer> {
  const info = (await call("getblockchaininfo")) as { chain: string; blocks: number; bestblockhash: string };
  const pinned = await newestHashes(call, info.blocks, info.bestblockhash);
  const blockAt = async (height: number): Promise<Buffer> => {
    const hash = pinned.get(height) ?? (await call("getblockhash", height));
    return Buffer.from(String(await call("getblock", hash, 0)), "hex");
  };
  yield Buffer.from(`coracle-chain 1 ${info.chain} ${info.blocks} ${info.bestblockhash}\n`);
  for (let first = 1; first <= info.blocks; first += BLOCKS_AT_ONCE) {
    const length = Math.min(BLOCKS_AT_ONCE, info.blocks - first + 1);
    const blocks = await Promise.all(Array.from({ length }, (_, index) => blockAt(first + index)));
    yield Buffer.concat(blocks.flatMap((block) => [sizeOf(block), block]));
  }
}

async function newestHashes(call: Call, tipHeight: number, tipHash: string): Promise<ReadonlyMap<number, string>> {
  const hashes = new Map([[tipHeight, tipHash]]);
  for (let height = tipHeight; height > 1 && hashes.size < PINNED_BLOCKS; height--) {
    const header = (await call("getblockheader", hashes.get(height))) as { previousblockhash: string };
    hashes.set(height - 1, header.previousblockhash);
  }
  return hashes;
}

function sizeOf(block: Buffer): Buffer {
  const size = Buffer.alloc(4);
  size.writeUInt32LE(block.length);
  return size;
}

export const refusedCopy = (reason: string): BlockchainError =>
  new BlockchainError("malformed", `This copy of the chain is refused: ${reason}. Use another backup.`);

/** Checks only the framing. The caller closes `chunks`. */
export async function readChain(chunks: AsyncIterable<Buffer>): Promise<ChainStream> {
  const iterator = chunks[Symbol.asyncIterator]();
  const queue = new ByteQueue();
  const take = async (size: number): Promise<Buffer> => {
    while (queue.length < size) {
      const { done, value } = await iterator.next();
      if (done) throw refusedCopy("it was cut short");
      queue.append(value);
    }
    return queue.detach(queue.take(size));
  };
  let line = "";
  while (!line.endsWith("\n") && line.length < MAX_LINE_BYTES) line += (await take(1)).toString("latin1");
  const tip = tipOf(line);
  async function* blocks(): AsyncGenerator<Buffer> {
    for (let height = 1; height <= tip.height; height++) {
      const size = (await take(4)).readUInt32LE();
      if (size > MAX_BLOCK_BYTES) throw refusedCopy(`block ${height} has an impossible size`);
      yield await take(size);
    }
  }
  return { tip, blocks: blocks() };
}

function tipOf(line: string): ChainTip {
  const [, network = "", height, hash] = /^coracle-chain 1 (\w+) (\d{1,10}) ([0-9a-f]{64})\n$/.exec(line) ?? [];
  if (!hash || !Object.hasOwn(networks, network))
    throw refusedCopy("its first line is damaged, or is that of a later release");
  return { network: network as NetworkName, height: Number(height), hash };
}
