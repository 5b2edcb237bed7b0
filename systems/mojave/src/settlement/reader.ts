/**
 * Reads a rollup's commitments from Bitcoin alone.
 *
 * The commitment chain begins with the earliest reveal that the sequencers have sealed for the rollup's first batch.
 * After that, each transaction must spend the first output of the previous one. Anything else that looks like a
 * commitment is ignored. So is one by a key that an earlier reveal has replaced. A takeover
 * (`takeover.ts`) spends nothing of the chain, and becomes its end.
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
import { type BlockLocator, type BlockSource, blockByBlock, nextBlocks, startLocator } from "../bitcoin/follow.ts";
import { MAX_PAYLOAD_BYTES } from "../data/payload.ts";
import { MojaveError } from "../errors.ts";
import {
  accountAt,
  extendsHistory,
  generationOf,
  hasSuccessor,
  isSameSuccessor,
  type KeyHistory,
  successorsIn,
} from "../leader/key-history.ts";
import { Journal } from "../records/journal.ts";
import { commitmentIn, type FoundCommitment, PROTOCOL_ID, spanOf } from "./commitment.ts";
import { isSameOutpoint, type MinedTransaction } from "./ledger.ts";
import { type PartialCommitment, withReveal } from "./progress.ts";
import { type MinedTakeover, takeoversIn, takesOver } from "./takeover.ts";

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
  /** Without it, no takeover counts. */
  readonly vaultBefore?: VaultLookup | undefined;
}

/** The script that took deposits before the block at this height. Undefined if the rollup has announced none. */
export type VaultLookup = (height: number, commitments: Iterable<MinedCommitment>) => Promise<Bytes | undefined>;

interface ChainedTransaction extends TransactionLocation {
  readonly commitment: FoundCommitment | undefined;
  /** The key history of the last commitment so far. */
  readonly keyHistory: KeyHistory | undefined;
  /** The number of the last takeover so far; 0 if there is none. */
  readonly takeovers: number;
  /** That takeover, until its account has revealed anything. */
  readonly pendingTakeover?: MinedTakeover | undefined;
  /** The script that a reveal pays to. */
  readonly wallet?: Bytes | undefined;
}

/** Notes each transaction of the commitment chain in its journal, without the data. An index is a place in that journal. */
export class CommitmentReader {
  readonly #bitcoin: BlockSource;
  readonly #rollup: RollupIdentity;
  readonly #fromHeight: number;
  readonly #transactions: Journal<ChainedTransaction, BlockLocator>;

  /** With a stored journal, it goes on where the last reader has stopped. */
  constructor(
    bitcoin: BlockSource,
    rollup: RollupIdentity,
    fromHeight = 0,
    journal = new Journal<ChainedTransaction, BlockLocator>(),
  ) {
    this.#bitcoin = bitcoin;
    this.#rollup = rollup;
    this.#fromHeight = fromHeight;
    this.#transactions = journal;
  }

  /** A reader that skips all up to a known transaction of the commitment chain. That must be too deep for a reorg. */
  static after(
    bitcoin: BlockSource,
    rollup: RollupIdentity,
    { txid, height, takeovers = 0 }: Pick<MinedTransaction, "txid" | "height" | "takeovers">,
  ) {
    const reader = new CommitmentReader(bitcoin, rollup, height);
    reader.#transactions.push({ txid, height, hash: "", commitment: undefined, keyHistory: undefined, takeovers });
    return reader;
  }

  /** The transaction whose first output the next one must spend. */
  get lastTxid(): string | undefined {
    return this.#transactions.last?.txid;
  }

  /** Reads up to Bitcoin's tip. After an error, the next call goes on from where this one was. */
  async update(): Promise<void> {
    const journal = this.#transactions;
    journal.position ??= await startLocator(this.#bitcoin, this.#fromHeight);
    for await (const { undoneAbove, blocks, locator } of blockByBlock(this.#bitcoin, journal.position, journal)) {
      const [block] = blocks;
      // This may fail, so it comes before any change.
      const takeovers = block ? await this.#signedTakeovers(block) : [];
      if (undoneAbove !== undefined) journal.truncate(journal.countWhile(({ height }) => height <= undoneAbove));
      if (block) this.#scanBlock(block, takeovers);
      journal.save(locator);
    }
  }

  /** The script that reveals have paid to after this many rotations. */
  walletAt(generation: number): Bytes | undefined {
    for (let index = this.length - 1; index >= 0; index--) {
      const { wallet, keyHistory } = this.#transactions.get(index) as ChainedTransaction;
      if (wallet && generationOf(keyHistory) === generation) return wallet;
    }
    return undefined;
  }

  /** The last takeover that counts. */
  get lastTakeover(): MinedTakeover | undefined {
    const number = this.#transactions.last?.takeovers ?? 0;
    if (number === 0) return undefined;
    return this.#transactions.get(this.#transactions.countWhile(({ takeovers }) => takeovers < number))
      ?.pendingTakeover;
  }

  /** The same, but only until the new sequencers have revealed anything. `keyHistory` lacks it until then. */
  get pendingTakeover(): MinedTakeover | undefined {
    return this.#transactions.last?.pendingTakeover;
  }

  get lastBlock(): BlockRef | undefined {
    return this.#transactions.position?.[0];
  }

  /** The rotations of the sequencers' key that any reveal on the commitment chain has published. */
  get keyHistory(): KeyHistory | undefined {
    return this.#transactions.last?.keyHistory;
  }

  /** The number of transactions on the commitment chain. */
  get length(): number {
    return this.#transactions.length;
  }

  locationAt(index: number): TransactionLocation | undefined {
    const found = this.#transactions.get(index);
    return found && locationOf(found);
  }

  /** The commitment that this transaction completes, if any. */
  commitmentAt(index: number): MinedCommitment | undefined {
    const last = this.#transactions.get(index);
    if (!last?.commitment) return undefined;
    const part = last.commitment.span?.part;
    if (part && part.index + 1 < part.count) return undefined;
    const reveals = [last];
    for (let earlier = index - 1; earlier >= 0 && reveals.length < (part?.count ?? 0); earlier--) {
      const transaction = this.#transactions.get(earlier) as ChainedTransaction;
      if (transaction.commitment) reveals.unshift(transaction);
    }
    let state = { isComplete: false, upload: undefined as PartialCommitment | undefined };
    for (const { commitment } of reveals) state = withReveal(state.upload, commitment as FoundCommitment);
    const parts = part ? reveals.map(locationOf) : [];
    return state.isComplete ? { ...last.commitment, ...locationOf(last), parts } : undefined;
  }

  /** All complete commitments, in Bitcoin's order. For commands: a server must not hold them all. */
  commitments(): readonly MinedCommitment[] {
    return [...this.#eachCommitment()];
  }

  *#eachCommitment(): Generator<MinedCommitment> {
    for (let index = 0; index < this.length; index++) {
      const commitment = this.commitmentAt(index);
      if (commitment) yield commitment;
    }
  }

  get #firstAccount(): Address | undefined {
    return this.#rollup.sequencer ?? this.#transactions.get(0)?.commitment?.sequencer;
  }

  /** The block's takeovers that this rollup's vault has signed. */
  async #signedTakeovers(block: BitcoinBlock): Promise<readonly MinedTakeover[]> {
    const first = this.#firstAccount;
    const found = takeoversIn(block, this.#rollup.chainId).filter((each) => first && areEqual(each.first, first));
    if (found.length === 0) return found;
    const vaultScript = await this.#rollup.vaultBefore?.(block.height, this.#eachCommitment());
    return found.filter((each) => takesOver(each, { first, vaultScript, lastNumber: 0 }));
  }

  #scanBlock(block: BitcoinBlock, takeovers: readonly MinedTakeover[]): void {
    const { lastTxid } = this;
    if (takeovers.length === 0 && !containsBytes(block, lastTxid ? wireTxid(lastTxid) : PROTOCOL_ID)) return;
    for (const transaction of eachTransaction(block)) {
      const [last, takeover] = [this.#transactions.last, takeovers.find(({ txid }) => txid === transaction.id)];
      if (last && takeover && takeover.number > last.takeovers)
        this.#transactions.push({
          ...{ txid: takeover.txid, height: block.height, hash: block.hash, commitment: undefined },
          ...{ keyHistory: last.keyHistory, takeovers: takeover.number, pendingTakeover: takeover },
        });
      else this.#extend(transaction, block);
    }
  }

  #extend({ id: txid, inputs: [input], outputs: [output] }: BitcoinTransaction, { height, hash }: BlockRef): void {
    const last = this.#transactions.last;
    if (!input || (last && !isSameOutpoint(input, { txid: last.txid, index: 0 }))) return;
    if (!last && txid !== (this.#rollup.firstReveal ?? txid)) return;
    const found = commitmentIn(input.witness);
    const commitment = found && this.#isOurs(found) ? withoutData(found) : undefined;
    if (!last && !(commitment && spanOf(commitment).after === 0n)) return;
    this.#transactions.push({
      ...{ txid, height, hash, commitment },
      keyHistory: commitment?.keyHistory ?? last?.keyHistory,
      takeovers: last?.takeovers ?? 0,
      pendingTakeover: commitment ? undefined : last?.pendingTakeover,
      wallet: commitment && output && Uint8Array.from(output.script),
    });
  }

  /** After a takeover, its account chooses which earlier rotations to keep: a thief may have added some. */
  #mayCommit(keyHistory: KeyHistory | undefined): boolean {
    const { takeovers = 0, pendingTakeover, keyHistory: known } = this.#transactions.last ?? {};
    const claimed = successorsIn(keyHistory).at(-1);
    if (pendingTakeover) return isSameSuccessor(pendingTakeover, claimed);
    if (!extendsHistory(keyHistory, known)) return false;
    if (takeovers === 0) return claimed === undefined;
    // Only a reader that has skipped the takeover knows no history.
    return claimed?.number === takeovers && (!known || hasSuccessor(known, claimed));
  }

  #isOurs({ chainId, sequencer, span, keyHistory }: FoundCommitment): boolean {
    const firstAccount = this.#firstAccount;
    if (chainId !== this.#rollup.chainId || !this.#mayCommit(keyHistory)) return false;
    if (firstAccount) return areEqual(sequencer, firstAccount);
    return span !== undefined && areEqual(span.parentHash, this.#rollup.genesisHash ?? EMPTY);
  }
}

const locationOf = ({ txid, height, hash }: TransactionLocation): TransactionLocation => ({ txid, height, hash });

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
 * own signature counts, since anybody can name it as a successor.
 */
async function firstAccountOf(bitcoin: BlockSource, chainId: bigint, account: Address, fromHeight = 0) {
  for (let locator = await startLocator(bitcoin, fromHeight); ;) {
    const step = await nextBlocks(bitcoin, locator);
    if (step.blocks.length === 0 && step.undoneAbove === undefined) return undefined;
    const named = step.blocks
      .flatMap((block) => takeoversIn(block, chainId))
      .find((each) => areEqual(each.account, account));
    if (named) return named.first;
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
