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

/** The JSON-RPC of a running node. */
export interface NodeClient {
  readonly call: Call;
  /** The results of one method for each list of parameters. Undefined unless one request can fetch them all. */
  tryBatch(method: string, paramLists: readonly unknown[][]): Promise<unknown[] | undefined>;
}

const MAX_LINE_BYTES = 200;
const MAX_BLOCK_BYTES = 4_000_000;
const BATCH_BYTES = 1_000_000;
const MAX_BATCH_BLOCKS = 500;
/** These newest blocks are fetched by hash, so that a reorg during the copy does not mix two branches. */
const PINNED_BLOCKS = 100;

const infoOf = async (call: Call) =>
  (await call("getblockchaininfo")) as { chain: string; blocks: number; bestblockhash: string };

/** Copies the active chain of a running node, through its JSON-RPC, without the blocks up to the height `after`. */
export async function* streamChain(node: NodeClient, after = 0): AsyncGenerator<Buffer> {
  const info = await infoOf(node.call);
  const pinned = await newestHashes(node.call, info.blocks, info.bestblockhash, after);
  yield lineOf({ network: info.chain as NetworkName, height: info.blocks, hash: info.bestblockhash });
  for await (const blocks of batchesOf(node, after + 1, info.blocks, pinned)) yield withSizes(blocks);
}

/** The node's chain, for the ranges of scheduled backups. The agent notices a reorg by the blocks' hashes. */
export async function servedChain(node: NodeClient): Promise<ServedChain> {
  return {
    oldest: 1,
    height: (await infoOf(node.call)).blocks,
    hashAt: async (height) => String(await node.call("getblockhash", height)),
    async *blocks(first, last) {
      for await (const blocks of batchesOf(node, first, last, new Map())) yield* blocks;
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

/** A request costs far more than a small block, so it asks for more of them while they are small. */
async function* batchesOf(
  node: NodeClient,
  first: number,
  last: number,
  pinned: ReadonlyMap<number, string>,
): AsyncGenerator<readonly Buffer[]> {
  for (let next = first, count = 1; next <= last;) {
    const heights = Array.from({ length: Math.min(count, last - next + 1) }, (_, index) => next + index);
    const blocks = await firstBlocksOf(node, heights, pinned);
    yield blocks;
    next += blocks.length;
    const fitting = Math.ceil(BATCH_BYTES / Math.max(...blocks.map(({ length }) => length)));
    count = Math.min(2 * blocks.length, fitting, MAX_BATCH_BLOCKS);
  }
}

/** The blocks at all these heights, or else the one at the first. */
async function firstBlocksOf(node: NodeClient, heights: readonly number[], pinned: ReadonlyMap<number, string>) {
  const askFor = async (method: string, paramLists: readonly unknown[][]): Promise<unknown[]> => {
    const results = paramLists.length > 1 ? await node.tryBatch(method, paramLists) : undefined;
    return results ?? Promise.all(paramLists.slice(0, 1).map((params) => node.call(method, ...params)));
  };
  const unpinned = heights.filter((height) => !pinned.has(height)).map((height) => [height]);
  const hashes = await askFor("getblockhash", unpinned);
  // The pinned blocks are the last ones.
  if (hashes.length === unpinned.length) hashes.push(...heights.flatMap((height) => pinned.get(height) ?? []));
  const requests = hashes.map((hash) => [hash, 0]);
  return (await askFor("getblock", requests)).map((hex) => Buffer.from(String(hex), "hex"));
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
