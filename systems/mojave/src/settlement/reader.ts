/**
 * Reads a rollup's commitments from Bitcoin alone.
 *
 * The commitment chain begins with the earliest reveal that the sequencers have sealed for the rollup's first batch.
 * After that, each transaction must spend the first output of the previous one. Anything else that looks like a
 * commitment is ignored. So is one by a key that an earlier reveal has replaced.
 */
import { type Address, areEqual, type Bytes, EMPTY, type Hash, keccak256 } from "@coracle/evm";
import {
  type BitcoinBlock,
  type BitcoinTransaction,
  containsBytes,
  eachTransaction,
  wireTxid,
} from "../bitcoin/block.ts";
import type { BlockRef } from "../bitcoin/client.ts";
import { type BlockLocator, type BlockSource, nextBlocks, startLocator } from "../bitcoin/follow.ts";
import { MAX_PAYLOAD_BYTES } from "../data/payload.ts";
import { MojaveError } from "../errors.ts";
import { accountAt, extendsHistory, generationOf, type KeyHistory } from "../leader/key-history.ts";
import { commitmentIn, type FoundCommitment, PROTOCOL_ID, spanOf } from "./commitment.ts";
import { isSameOutpoint } from "./ledger.ts";
import { type PartialCommitment, withReveal } from "./progress.ts";

export interface TransactionLocation extends BlockRef {
  readonly txid: string;
}

/** A complete commitment, and where its last reveal is. */
export interface MinedCommitment extends FoundCommitment, TransactionLocation {
  /** The reveals with its blocks' data, for `readPayload`. Empty if it has only hashes. */
  readonly parts: readonly TransactionLocation[];
}

export interface RollupIdentity {
  readonly chainId: bigint;
  /** The sequencers' first account. Undefined: the first to commit to a span of batches after `genesisHash`. */
  readonly sequencer: Address | undefined;
  readonly genesisHash?: Hash;
  /** The txid that begins the commitment chain. Needed only if a miner has put a copy of that reveal before it. */
  readonly firstReveal?: string | undefined;
}

interface ChainedTransaction extends TransactionLocation {
  readonly commitment: FoundCommitment | undefined;
  /** The key history of the last commitment so far. */
  readonly keyHistory: KeyHistory | undefined;
}

/** Keeps a few hundred bytes for each commitment, and none of the data. */
export class CommitmentReader {
  readonly #bitcoin: BlockSource;
  readonly #rollup: RollupIdentity;
  readonly #fromHeight: number;
  #locator: BlockLocator | undefined;
  #transactions: ChainedTransaction[] = [];
  /** The scripts that reveals have paid to, by the number of rotations before them. */
  readonly wallets: (Bytes | undefined)[] = [];

  constructor(bitcoin: BlockSource, rollup: RollupIdentity, fromHeight = 0) {
    this.#bitcoin = bitcoin;
    this.#rollup = rollup;
    this.#fromHeight = fromHeight;
  }

  /** A reader that skips all up to a known transaction of the commitment chain. That must be too deep for a reorg. */
  static after(bitcoin: BlockSource, rollup: RollupIdentity, { txid, height }: Omit<TransactionLocation, "hash">) {
    const reader = new CommitmentReader(bitcoin, rollup, height);
    reader.#transactions.push({ txid, height, hash: "", commitment: undefined, keyHistory: undefined });
    return reader;
  }

  /** The transaction whose first output the next one must spend. */
  get lastTxid(): string | undefined {
    return this.#transactions.at(-1)?.txid;
  }

  /** Reads up to Bitcoin's tip. After an error, the next call goes on from where this one was. */
  async update(): Promise<void> {
    this.#locator ??= await startLocator(this.#bitcoin, this.#fromHeight);
    for (;;) {
      const { undoneAbove, blocks, locator } = await nextBlocks(this.#bitcoin, this.#locator);
      if (blocks.length === 0 && undoneAbove === undefined) return;
      if (undoneAbove !== undefined)
        this.#transactions = this.#transactions.filter(({ height }) => height <= undoneAbove);
      for (const block of blocks) this.#scanBlock(block);
      this.#locator = locator;
    }
  }

  get lastBlock(): BlockRef | undefined {
    return this.#locator?.[0];
  }

  /** The rotations of the sequencers' key that any reveal on the commitment chain has published. */
  get keyHistory(): KeyHistory | undefined {
    return this.#transactions.at(-1)?.keyHistory;
  }

  /** All complete commitments, in Bitcoin's order. */
  commitments(): readonly MinedCommitment[] {
    const complete: MinedCommitment[] = [];
    const reveals: TransactionLocation[] = [];
    let upload: PartialCommitment | undefined;
    for (const { commitment, txid, height, hash } of this.#transactions) {
      if (!commitment) continue;
      const mined = { txid, height, hash };
      const next = withReveal(upload, commitment);
      upload = next.upload;
      reveals.push(mined);
      const parts = reveals.slice(reveals.length - (commitment.span?.part?.count ?? 0));
      if (next.isComplete) complete.push({ ...commitment, ...mined, parts });
    }
    return complete;
  }

  #scanBlock(block: BitcoinBlock): void {
    const last = this.#transactions.at(-1);
    if (containsBytes(block, last ? wireTxid(last.txid) : PROTOCOL_ID))
      for (const transaction of eachTransaction(block)) this.#extend(transaction, block);
  }

  #extend({ id: txid, inputs: [input], outputs: [output] }: BitcoinTransaction, { height, hash }: BlockRef): void {
    const last = this.#transactions.at(-1);
    if (!input || (last && !isSameOutpoint(input, { txid: last.txid, index: 0 }))) return;
    if (!last && txid !== (this.#rollup.firstReveal ?? txid)) return;
    const found = commitmentIn(input.witness);
    const commitment = found && this.#isOurs(found) ? withoutData(found) : undefined;
    if (!last && !(commitment && spanOf(commitment).after === 0n)) return;
    this.#transactions.push({ txid, height, hash, commitment, keyHistory: commitment?.keyHistory ?? last?.keyHistory });
    if (commitment && output) this.wallets[generationOf(commitment.keyHistory)] = Uint8Array.from(output.script);
  }

  #isOurs({ chainId, sequencer, span, keyHistory }: FoundCommitment): boolean {
    const firstAccount = this.#rollup.sequencer ?? this.#transactions[0]?.commitment?.sequencer;
    if (chainId !== this.#rollup.chainId || !extendsHistory(keyHistory, this.keyHistory)) return false;
    if (firstAccount) return areEqual(sequencer, firstAccount);
    return span !== undefined && areEqual(span.parentHash, this.#rollup.genesisHash ?? EMPTY);
  }
}

function withoutData(commitment: FoundCommitment): FoundCommitment {
  const { span } = commitment;
  return span?.part ? { ...commitment, span: { ...span, part: { ...span.part, data: EMPTY } } } : commitment;
}

export async function readCommitments(
  bitcoin: BlockSource,
  rollup: RollupIdentity,
  fromHeight = 0,
): Promise<readonly MinedCommitment[]> {
  const reader = new CommitmentReader(bitcoin, rollup, fromHeight);
  await reader.update();
  return reader.commitments();
}

/**
 * The first account of the rollup in which this one has succeeded another; undefined if there is none. Only the account's
 * own seal counts, since anybody can name it as a successor.
 */
async function firstAccountOf(bitcoin: BlockSource, chainId: bigint, account: Address, fromHeight = 0) {
  for (let locator = await startLocator(bitcoin, fromHeight); ; ) {
    const step = await nextBlocks(bitcoin, locator);
    if (step.blocks.length === 0 && step.undoneAbove === undefined) return undefined;
    for (const block of step.blocks.filter((each) => containsBytes(each, PROTOCOL_ID)))
      for (const { inputs } of eachTransaction(block)) {
        const found = commitmentIn(inputs[0]?.witness ?? []);
        if (found?.chainId === chainId && found.keyHistory && areEqual(accountAt(found.keyHistory), account))
          return found.sequencer;
      }
    locator = step.locator;
  }
}

/** A reader that has read up to Bitcoin's tip. `rollup.sequencer` may also be a later account of the rollup. */
export async function openReader(
  bitcoin: BlockSource,
  rollup: RollupIdentity & { readonly sequencer: Address },
  fromHeight = 0,
) {
  const reader = new CommitmentReader(bitcoin, rollup, fromHeight);
  await reader.update();
  if (reader.commitments().length > 0) return reader;
  const sequencer = await firstAccountOf(bitcoin, rollup.chainId, rollup.sequencer, fromHeight);
  if (!sequencer) return reader;
  const fromFirst = new CommitmentReader(bitcoin, { ...rollup, sequencer }, fromHeight);
  await fromFirst.update();
  return fromFirst;
}

/** A new commitment to a batch replaces the earlier one, and everything after that. */
export function withoutReplaced(all: readonly MinedCommitment[]) {
  const commitments: MinedCommitment[] = [];
  const replaced: MinedCommitment[] = [];
  for (const each of all) {
    const { after } = spanOf(each);
    replaced.push(...commitments.splice(commitments.findLastIndex(({ batch }) => batch.number <= after) + 1));
    commitments.push(each);
  }
  return { commitments, replaced };
}

/** Puts a commitment's data together. Rejects with `invalid` if it is not what the commitment names. */
export async function readPayload(bitcoin: BlockSource, { parts, span, txid }: MinedCommitment): Promise<Bytes> {
  const data: Bytes[] = [];
  let size = 0;
  let block: BitcoinBlock | undefined;
  for (const part of parts) {
    if (block?.hash !== part.hash) block = await bitcoin.block(part);
    const found = dataIn(block, part.txid);
    size += found.length;
    if (size <= MAX_PAYLOAD_BYTES) data.push(found);
  }
  const payload = Buffer.concat(data);
  if (size <= MAX_PAYLOAD_BYTES && areEqual(keccak256(payload), span?.part?.id ?? EMPTY)) return payload;
  throw new MojaveError("invalid", `The data of commitment ${txid} is too large, or has another hash than it names.`);
}

function dataIn(block: BitcoinBlock, txid: string): Bytes {
  for (const { id, inputs } of eachTransaction(block))
    if (id === txid) return commitmentIn(inputs[0]?.witness ?? [])?.span?.part?.data ?? EMPTY;
  return EMPTY;
}
