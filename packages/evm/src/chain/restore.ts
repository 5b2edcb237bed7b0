/**
 * Fills a chain from a copy of another one; copy.ts describes the format. Nothing in the copy is trusted: each item is
 * checked by hashes that lead back to the newest block.
 */
import { setImmediate as turn } from "node:timers/promises";
import { decodeBlock } from "../block/block.ts";
import { decodeHeader, type Header, hashHeader } from "../block/header.ts";
import { bodyRootsOf, requireSame } from "../block/process.ts";
import { receiptsRootOf } from "../block/receipt.ts";
import { areEqual } from "../bytes/bytes.ts";
import { toHex } from "../bytes/hex.ts";
import { toInteger } from "../bytes/integers.ts";
import { EvmError } from "../errors.ts";
import { asRlpBytes, asRlpList, decodeRlp, type Rlp } from "../rlp/decode.ts";
import type { StateRestorer } from "../state/restore.ts";
import type { StateStore } from "../state/store.ts";
import { recoverSenders } from "../transaction/senders.ts";
import type { Bytes, Hash } from "../types.ts";
import { packBlock, unpackReceipts } from "./codec.ts";
import { COPY_NAME, COPY_VERSION } from "./copy.ts";
import { rlpItems } from "./import.ts";
import type { ChainStore, ChainWriter, StoredBlock } from "./store.ts";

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
  resetToGenesis(store);
  await store.flush();
  const restorer = new ChainRestorer(store, states, expected);
  for await (const item of rlpItems(chunks)) {
    if (!(await restorer.take(item))) break;
    // Backpressure: without it, the whole copy would queue up in memory.
    await store.queue?.settled();
  }
  const { hash, oldest } = restorer.finish();
  await states.flush();
  store.write((writer) => {
    for (const mark of ["latest", "safe", "finalized"] as const) writer.mark(mark, hash);
    writer.mark("oldest", oldest);
    writer.mark("restoring", undefined);
  });
  await store.flush();
  return hash;
}

/** Deletes everything except the genesis block, and marks the chain as incomplete. */
function resetToGenesis(store: ChainStore): void {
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
}

class ChainRestorer {
  readonly #store: ChainStore;
  readonly #states: StateStore;
  /** The genesis block's number. Not 0 if the chain began with the state of another one. */
  readonly #genesisNumber: bigint;
  #hasBegun = false;
  #hasEnded = false;
  #isPruned = false;
  /** The required hash of the next block in the stream. */
  #expectedHash: Hash | undefined;
  #head: { readonly hash: Hash; readonly header: Header } | undefined;
  #oldest: { readonly hash: Hash; readonly header: Header } | undefined;
  #unwritten: CheckedBlock[] = [];
  #unwrittenBytes = 0;
  /** The blocks and transactions since the event loop last had a turn. */
  #stepsSinceYield = 0;
  #stateRestorer: StateRestorer | undefined;

  constructor(store: ChainStore, states: StateStore, expected: Hash | undefined) {
    this.#store = store;
    this.#states = states;
    this.#genesisNumber = decodeHeader(store.read("header", store.mark("genesis") as Hash) as Bytes).number;
    this.#expectedHash = expected;
  }

  /** Takes one item, whose shape tells its kind (see copy.ts). Returns whether more must follow. */
  async take(item: Bytes): Promise<boolean> {
    const parts = asRlpList(decodeRlp(item));
    if (parts.length === 0) this.#hasEnded = true;
    else if (!this.#hasBegun) this.#begin(parts);
    else if (parts.length === 1 && Array.isArray(parts[0])) this.#takeHeader(asRlpBytes(parts[0][0]));
    else if (parts.length === 2 && !this.#stateRestorer && !this.#isPruned)
      await this.#takeBlock(asRlpBytes(parts[0]), asRlpBytes(parts[1]));
    else if (parts.length === 1) this.#openStateRestorer().add(asRlpBytes(parts[0]));
    else throw new EvmError("malformed", "This copy of a chain has an item that does not belong there.");
    return !this.#hasEnded;
  }

  #begin([name, version]: readonly Rlp[]): void {
    if (!areEqual(asRlpBytes(name), COPY_NAME))
      throw new EvmError("malformed", "This is not a copy of a chain: it does not begin like one.");
    if (toInteger(asRlpBytes(version)) !== COPY_VERSION)
      throw new EvmError("unsupported", "This copy was made by a newer version. Restore it with that one.");
    this.#hasBegun = true;
  }

  async #takeBlock(encoded: Bytes, packedReceipts: Bytes): Promise<void> {
    const block = decodeBlock(encoded);
    const { header, transactions } = block;
    const hash = hashHeader(header);
    this.#requireNext(hash);
    const receipts = unpackReceipts(packedReceipts);
    requireSame(header, { ...bodyRootsOf(block), receiptsRoot: receiptsRootOf(receipts) });
    this.#requireGenesis(header, hash);
    this.#head ??= { hash, header };
    this.#oldest = { hash, header };
    this.#expectedHash = header.parentHash;
    for (let at = 0; at < transactions.length; at += STEPS_PER_TURN) {
      const slice = transactions.slice(at, at + STEPS_PER_TURN);
      await this.#yieldIfDue(slice.length);
      recoverSenders(slice);
    }
    const packed = packBlock({ block, receipts });
    this.#unwritten.push({ number: header.number, packed, transactions: transactions.map(({ hash }) => hash) });
    this.#unwrittenBytes += encoded.length + packedReceipts.length;
    await this.#yieldIfDue(1);
    if (this.#unwrittenBytes >= WRITE_BYTES) this.#write();
  }

  /** Yields to the event loop periodically. Reading buffered chunks never does, and would starve probes and peers. */
  async #yieldIfDue(count: number): Promise<void> {
    this.#stepsSinceYield += count;
    if (this.#stepsSinceYield < STEPS_PER_TURN) return;
    this.#stepsSinceYield = 0;
    await turn();
  }

  #takeHeader(encoded: Bytes): void {
    if (!this.#head) throw new EvmError("malformed", "This copy of a chain has no block.");
    const header = decodeHeader(encoded);
    const hash = hashHeader(header);
    this.#requireNext(hash);
    this.#requireGenesis(header, hash);
    this.#isPruned = true;
    this.#expectedHash = header.parentHash;
    this.#store.write((writer) => {
      writer.part("header", hash, encoded);
      writer.canonical(header.number, hash);
    });
  }

  #requireNext(hash: Hash): void {
    if (this.#expectedHash && !areEqual(hash, this.#expectedHash))
      throw new EvmError(
        "malformed",
        `Block ${toHex(this.#expectedHash)} must follow in this copy, not ${toHex(hash)}.`,
      );
  }

  /**
   * Checks that the copy descends from this chain's genesis block. A copy that begins later can't be checked this way;
   * there the caller has to know the expected hash.
   */
  #requireGenesis(header: Header, hash: Hash): void {
    const genesis = this.#store.mark("genesis") as Hash;
    const after = header.number - this.#genesisNumber;
    const root = after === 0n ? hash : after === 1n ? header.parentHash : genesis;
    if (!areEqual(root, genesis))
      throw new EvmError(
        "invalid-genesis",
        `This copy's chain begins with ${toHex(root)}, this one with ${toHex(genesis)}.`,
      );
  }

  #write(): void {
    const blocks = this.#unwritten.splice(0);
    this.#unwrittenBytes = 0;
    this.#store.write((writer) => {
      for (const block of blocks) writeBlock(writer, block);
    });
  }

  #openStateRestorer(): StateRestorer {
    if (!this.#head) throw new EvmError("malformed", "This copy of a chain has no block.");
    const { hash, header } = this.#head;
    this.#stateRestorer ??= this.#states.restore(header.stateRoot, { number: header.number, hash });
    return this.#stateRestorer;
  }

  /** Checks that the copy is complete. `oldest` is undefined if no block is missing since block 0. */
  finish(): { readonly hash: Hash; readonly oldest: Hash | undefined } {
    this.#write();
    if (!this.#hasEnded || !this.#head || !this.#oldest || !this.#openStateRestorer().isComplete)
      throw new EvmError("malformed", "This copy of a chain is not whole: it was cut off.");
    const isWhole = this.#oldest.header.number <= this.#genesisNumber + 1n;
    const genesis = this.#genesisNumber > 0n ? this.#store.mark("genesis") : undefined;
    return { hash: this.#head.hash, oldest: isWhole ? genesis : this.#oldest.hash };
  }
}

function writeBlock(writer: ChainWriter, { number, packed, transactions }: CheckedBlock): void {
  writer.block(packed);
  writer.canonical(number, packed.hash);
  for (const [index, hash] of transactions.entries()) writer.position(hash, { block: packed.hash, index });
}
