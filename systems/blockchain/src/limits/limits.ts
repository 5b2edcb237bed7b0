/** The resource limits that are derived from the node's memory. */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { BlockchainError } from "../errors.ts";

/**
 * @limit blockchain: the container memory from which memory-dependent limits are calculated | more memory does not
 * raise those limits
 */
const MAX_MEMORY_BYTES = 4 * 2 ** 30;

/** Node.js gives its heap half of a container's memory, and so does the embedded cluster, which has no cgroups. */
const memoryBytes = Math.min(
  process.constrainedMemory() || totalmem(),
  totalmem(),
  2 * getHeapStatistics().heap_size_limit,
  MAX_MEMORY_BYTES,
);

const memoryDividedBy = (bytes: number): number => Math.floor(memoryBytes / bytes);

/**
 * @limit blockchain: the size of a JSON-RPC answer or batch answer, in percent of container memory | the call gets
 * error -7, and the rest of its batch is skipped. The error says whether the call took effect
 */
const ANSWER_PERCENT = 6.25;
/**
 * @limit blockchain: minimum container memory for starting a new node from a snapshot, per block of the snapshot's
 * height | the node logs the problem, and does not load the snapshot
 */
const MEMORY_PER_HEADER_BYTES = 800;
/**
 * @limit blockchain: minimum container memory per key that a wallet watches | `importdescriptors` and `keypoolrefill`
 * refuse to add more keys
 */
const MEMORY_PER_KEY_BYTES = 2048;

export const limits = {
  /** One answer, or all answers of a batch. */
  answerBytes: memoryDividedBy(100 / ANSWER_PERCENT),
  /** The headers that a new node takes before it has its snapshot. */
  headers: memoryDividedBy(MEMORY_PER_HEADER_BYTES),
  /** The free heap that building a long list requires. 48 MiB of it are V8's young generation. */
  freeHeapBytes: 48 * 2 ** 20 + memoryDividedBy(16),
  /** The coins that a scan finds, or that a check of the chain undoes. */
  coins: memoryDividedBy(2048),
  /** The old mining rewards in one list: as many as would fill the heap if a wallet kept them all in memory. */
  listedRewards: Math.floor(getHeapStatistics().heap_size_limit / 1400),
  /** The keys that one wallet watches. */
  watchedKeys: memoryDividedBy(MEMORY_PER_KEY_BYTES),
  /** The keys that a call derives to fill in a PSBT. */
  signingKeys: memoryDividedBy(8192),
  /** The total size of the previous transactions that are added to a PSBT. */
  psbtBytes: memoryDividedBy(16),
};

/** What a header takes of the heap, with its entries in the tree's tables. Measured. */
const HEADER_BYTES = 248;
const HEADERS_PER_STEP = 100_000;
const MIN_MEMPOOL_BYTES = 5_000_000;
/**
 * @limit blockchain: the mempool (`-maxmempool`). The default is capped at a seventh of container memory | the
 * transactions with the lowest fee rates are dropped
 */
const MAX_MEMPOOL_BYTES = 300_000_000;

/**
 * Bitcoin Core's default, where there is room for it. The mempool is on the heap, which has half of the memory, and gives
 * way to the headers that a sync holds in memory.
 */
export function mempoolBytes(headers: number): number {
  const headerBytes = (headers - (headers % HEADERS_PER_STEP)) * HEADER_BYTES;
  return Math.min(MAX_MEMPOOL_BYTES, Math.max(MIN_MEMPOOL_BYTES, Math.floor((memoryBytes - 2 * headerBytes) / 7)));
}

/** For lists that only the node's own data bounds. Throws BlockchainError `busy` before they end the process. */
export function requireFreeHeap(): void {
  const { heap_size_limit: maxBytes, used_heap_size: usedBytes } = getHeapStatistics();
  if (maxBytes - usedBytes < limits.freeHeapBytes)
    throw new BlockchainError(
      "busy",
      "The node has too little memory left for this list, and has changed nothing. Ask for less at once, or give it more memory",
    );
}
