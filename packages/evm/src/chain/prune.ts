/**
 * @format mezo and mojave: Pruned history, in `blocks/`, copies and backups
 * With `min-retain-blocks`, old blocks are deleted with their receipts and the index entries of their transactions. The
 * genesis block is kept. The headers of the 256 blocks before the oldest retained block are also kept, because
 * contracts can read those blocks' hashes.
 * @since 0.1.0: pruning. Older releases treat a pruned folder as a chain that started from a copy. They refuse pruned
 * copies and backups. Copies made by older releases lack the 256 headers, so don't start a new node from such a copy.
 * An older sequencer of mojave can't prove old batches.
 */
import type { Hash } from "../types.ts";
import type { StoredChain } from "./reader.ts";
import type { ChainWriter } from "./store.ts";

const KEPT_HEADERS = 256n;
/** Limits per call, so that pruning a long backlog is spread over many blocks. At least one block is deleted. */
const MAX_BLOCKS = 32;
const MAX_TRANSACTIONS = 1_000;

export interface Pruning {
  /** The height of the genesis block. */
  readonly genesis: bigint;
  /** Blocks below this height may go. */
  readonly keepFrom: bigint;
}

/** Deletes some of the oldest blocks. */
export function prune(chain: StoredChain, writer: ChainWriter, { genesis, keepFrom }: Pruning): void {
  const { oldest } = chain.heads();
  const oldestNumber = (oldest && chain.header(oldest)?.number) ?? genesis;
  const first = oldestNumber > genesis ? oldestNumber : genesis + 1n;
  let [number, transactions] = [first, 0];
  for (; number < keepFrom && number - first < MAX_BLOCKS && transactions < MAX_TRANSACTIONS; number++) {
    const hash = chain.hashAt(number) as Hash;
    for (const transaction of chain.block(hash)?.transactions ?? []) {
      writer.position(transaction.hash, undefined);
      transactions++;
    }
    writer.removeBody(hash);
    if (number - KEPT_HEADERS > genesis) deleteHeader(chain, writer, number - KEPT_HEADERS);
  }
  if (number > first) writer.mark("oldest", chain.hashAt(number));
}

function deleteHeader(chain: StoredChain, writer: ChainWriter, number: bigint): void {
  const hash = chain.hashAt(number);
  if (hash) writer.part("header", hash, undefined);
  writer.canonical(number, undefined);
}
