/**
 * Fills a chain from a copy of another one; copy.ts describes the format. Nothing in the copy is trusted: each item is
 * checked by hashes that lead back to the newest block.
 */

import { setImmediate as turn } from "node:timers/promises";
import { decodeHeader } from "../block/header.ts";
import type { StateRestorer } from "../state/restore.ts";
import type { StateStore } from "../state/store.ts";
import type { BlockId } from "../state/versions.ts";
import { recoverSenders } from "../transaction/senders.ts";
import type { Bytes, Hash } from "../types.ts";
import { type ExecutedBlock, packBlock } from "./codec.ts";
import { rlpItems } from "./import.ts";
import type { ChainStore, ChainWriter, StoredBlock } from "./store.ts";
import { CopyReader, type CopyTarget } from "./verify-copy.ts";

/** Blocks are written in batches of this size: a transaction per block would cost more than the block's write. */
const WRITE_BYTES = 256 << 10;
/** How many blocks or transactions are processed before yielding. Either takes about 0.1 ms. */
const STEPS_PER_TURN = 256;

/** A verified block that waits to be written. It is kept encoded, which takes a tenth of the memory. */
interface CheckedBlock {
  readonly number: bigint;
  readonly packed: StoredBlock;
  readonly transactions: readonly Hash[];
}

export interface RestoreDependencies {
  readonly store: ChainStore;
  readonly states: StateStore;
}

/**
 * Replaces everything except the genesis block. Resolves with the newest block's hash once everything is on the disk.
 * If `expected` is given, that hash must equal it. Rejects with `malformed` or `invalid-block` if the copy is damaged,
 * cut off, or of another chain. The chain is then empty, at the latest after it was opened again.
 */
export async function restoreChain(
  { store, states }: RestoreDependencies,
  chunks: AsyncIterable<Bytes>,
  expected?: Hash,
): Promise<Hash> {
  const genesis = resetToGenesis(store);
  await store.flush();
  const restorer = new ChainRestorer(store, states);
  const reader = new CopyReader(restorer, genesis, expected);
  for await (const item of rlpItems(chunks)) {
    if (!(await reader.take(item))) break;
    // Backpressure: without it, the whole copy would queue up in memory.
    await store.queue?.settled();
  }
  const { newest, oldest } = reader.finish();
  const first = oldest.number <= genesis.number + 1n ? genesis : oldest;
  restorer.write();
  await states.flush();
  store.write((writer) => {
    for (const mark of ["latest", "safe", "finalized"] as const) writer.mark(mark, newest.hash);
    writer.mark("oldest", first.number > 0n ? first.hash : undefined);
    writer.mark("restoring", undefined);
  });
  await store.flush();
  return newest.hash;
}

/** Deletes everything except the genesis block, and marks the chain as incomplete. */
function resetToGenesis(store: ChainStore): BlockId {
  const genesis = store.mark("genesis") as Hash;
  const parts = {
    hash: genesis,
    header: store.read("header", genesis) as Bytes,
    block: store.read("block", genesis) as Bytes,
    senders: new Uint8Array(),
    receipts: store.read("receipts", genesis) as Bytes,
  };
  const { number } = decodeHeader(parts.header);
  store.write((writer) => {
    writer.clear();
    writer.block(parts);
    writer.canonical(number, genesis);
    for (const mark of ["genesis", "latest", "safe", "finalized", "restoring"] as const) writer.mark(mark, genesis);
  });
  return { number, hash: genesis };
}

class ChainRestorer implements CopyTarget {
  readonly #store: ChainStore;
  readonly #states: StateStore;
  #unwritten: CheckedBlock[] = [];
  #unwrittenBytes = 0;
  /** The blocks and transactions since the event loop last had a turn. */
  #stepsSinceYield = 0;

  constructor(store: ChainStore, states: StateStore) {
    this.#store = store;
    this.#states = states;
  }

  async block({ block, receipts }: ExecutedBlock): Promise<void> {
    const { header, transactions } = block;
    for (let at = 0; at < transactions.length; at += STEPS_PER_TURN) {
      const slice = transactions.slice(at, at + STEPS_PER_TURN);
      await this.#yieldIfDue(slice.length);
      recoverSenders(slice);
    }
    const packed = packBlock({ block, receipts });
    this.#unwritten.push({ number: header.number, packed, transactions: transactions.map(({ hash }) => hash) });
    this.#unwrittenBytes += packed.block.length + packed.receipts.length;
    await this.#yieldIfDue(1);
    if (this.#unwrittenBytes >= WRITE_BYTES) this.write();
  }

  /** Yields to the event loop periodically. Reading buffered chunks never does, and would starve probes and peers. */
  async #yieldIfDue(count: number): Promise<void> {
    this.#stepsSinceYield += count;
    if (this.#stepsSinceYield < STEPS_PER_TURN) return;
    this.#stepsSinceYield = 0;
    await turn();
  }

  header({ number, hash }: BlockId, encoded: Bytes): void {
    this.#store.write((writer) => {
      writer.part("header", hash, encoded);
      writer.canonical(number, hash);
    });
  }

  state(root: Hash, block: BlockId): StateRestorer {
    return this.#states.restore(root, block);
  }

  write(): void {
    const blocks = this.#unwritten.splice(0);
    this.#unwrittenBytes = 0;
    this.#store.write((writer) => {
      for (const block of blocks) writeBlock(writer, block);
    });
  }
}

function writeBlock(writer: ChainWriter, { number, packed, transactions }: CheckedBlock): void {
  writer.block(packed);
  writer.canonical(number, packed.hash);
  for (const [index, hash] of transactions.entries()) writer.position(hash, { block: packed.hash, index });
}
