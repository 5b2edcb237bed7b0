/**
 * A chain as a stream: the line `coracle-chain 1 NETWORK HEIGHT HASH`, then each block from height 1 on, after its size
 * in four bytes. The last block's hash covers all of them, and the height marks the end for a pipe that stays open.
 */
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import type { ServedChain } from "@coracle/backup/member";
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

const infoOf = async (call: Call) =>
  (await call("getblockchaininfo")) as { chain: string; blocks: number; bestblockhash: string };

/** Copies the active chain of a running node, through its JSON-RPC, without the blocks up to the height `after`. */
export async function* streamChain(call: Call, after = 0): AsyncGenerator<Buffer> {
  const info = await infoOf(call);
  const pinned = await newestHashes(call, info.blocks, info.bestblockhash, after);
  yield lineOf({ network: info.chain as NetworkName, height: info.blocks, hash: info.bestblockhash });
  for await (const blocks of batchesOf(call, after + 1, info.blocks, pinned)) yield withSizes(blocks);
}

/** The node's chain, for the ranges of scheduled backups. The agent notices a reorg by the blocks' hashes. */
export async function servedChain(call: Call): Promise<ServedChain> {
  return {
    oldest: 1,
    height: (await infoOf(call)).blocks,
    hashAt: async (height) => String(await call("getblockhash", height)),
    async *blocks(first, last) {
      for await (const blocks of batchesOf(call, first, last, new Map())) yield* blocks;
    },
  };
}

/** Makes a whole stream from one that was made with `after`, and the blocks up to there. */
export async function* completeChain(
  partial: AsyncIterable<Uint8Array>,
  after: number,
  older: AsyncIterable<readonly Buffer[]>,
): AsyncGenerator<Buffer> {
  const { tip, blocks } = await readChain(Readable.from([await buffer(partial)]), after);
  yield lineOf(tip);
  for await (const batch of older) yield withSizes(batch);
  for await (const block of blocks) yield withSizes([block]);
}

const lineOf = ({ network, height, hash }: ChainTip): Buffer =>
  Buffer.from(`coracle-chain 1 ${network} ${height} ${hash}\n`);

const withSizes = (blocks: readonly Buffer[]): Buffer =>
  Buffer.concat(blocks.flatMap((block) => [sizeOf(block), block]));

async function* batchesOf(
  call: Call,
  first: number,
  last: number,
  pinned: ReadonlyMap<number, string>,
): AsyncGenerator<readonly Buffer[]> {
  const blockAt = async (height: number): Promise<Buffer> => {
    const hash = pinned.get(height) ?? (await call("getblockhash", height));
    return Buffer.from(String(await call("getblock", hash, 0)), "hex");
  };
  for (let next = first; next <= last; next += BLOCKS_AT_ONCE) {
    const length = Math.min(BLOCKS_AT_ONCE, last - next + 1);
    yield await Promise.all(Array.from({ length }, (_, index) => blockAt(next + index)));
  }
}

async function newestHashes(
  call: Call,
  tipHeight: number,
  tipHash: string,
  after: number,
): Promise<ReadonlyMap<number, string>> {
  const hashes = new Map([[tipHeight, tipHash]]);
  for (let height = tipHeight; height > after + 1 && hashes.size < PINNED_BLOCKS; height--) {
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

/** Checks only the framing. The caller closes `chunks`. `after` is what the stream was made with. */
export async function readChain(chunks: AsyncIterable<Buffer>, after = 0): Promise<ChainStream> {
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
    for (let height = after + 1; height <= tip.height; height++) {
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
