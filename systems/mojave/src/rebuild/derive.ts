/**
 * Derives the rollup's blocks by executing their data on Bitcoin. Each commitment covers a range of blocks ("span"),
 * and its data is split over several transactions ("parts").
 */
import { setImmediate } from "node:timers/promises";
import {
  type Address,
  areEqual,
  type Block,
  type Bytes,
  type ChainNode,
  EMPTY,
  EvmError,
  type Hash,
  hashHeader,
  toHex,
} from "@coracle/evm";
import type { BlockSource } from "../bitcoin/follow.ts";
import type { Checker } from "../checks/checker.ts";
import { blockOf } from "../data/blocks.ts";
import { type BlockData, decodePayload } from "../data/payload.ts";
import { BlockRejectedError, ConflictingChainError, MojaveError } from "../errors.ts";
import { bitcoinReferenceOf } from "../leader/epoch.ts";
import { accountAt } from "../leader/key-history.ts";
import { spanOf } from "../settlement/commitment.ts";
import { type MinedCommitment, readPayload } from "../settlement/reader.ts";

export interface DeriveOptions {
  readonly bitcoin: BlockSource;
  readonly node: ChainNode;
  /** Validates the blocks against Bitcoin. Its `resume` must have finished. */
  readonly checker?: Checker;
  /** Whether to accept blocks that omit an overdue forced transaction. Sequencers need them in order to include it. */
  readonly allowsOverdue?: boolean;
  /** Called after each new block. */
  readonly added?: (data: BlockData) => void;
  /** Called once a commitment's last block has the committed hash. Until then, its blocks may be wrong. */
  readonly verified?: (height: bigint, commitment: MinedCommitment) => void;
  readonly signal?: AbortSignal;
}

/** Oldest first. An array, or a view that reads each from the disk. */
export type CommitmentList = Pick<readonly MinedCommitment[], "length" | "at">;

/** Waits for the disk after this many blocks and transactions, or they would pile up in memory. */
const FLUSH_AFTER = 2_000;
const READS_PER_TURN = 256;

/**
 * Adds the blocks of these commitments that the chain lacks. Resolves only if the chain then has the hashes on Bitcoin.
 *
 * Rejects with `ConflictingChainError` if the chain has other blocks, with `missing` if Bitcoin has only the hashes of
 * some, and with `invalid` if the data does not lead to the hash beside it. Rejects with `BlockRejectedError` if the
 * checker does not take a block, or no longer backs one. The blocks before the fault stay.
 */
export async function derive(options: DeriveOptions, commitments: CommitmentList): Promise<void> {
  const { chain } = options.node;
  let next = commitments.length;
  for (; next > 0 && (commitments.at(next - 1) as MinedCommitment).batch.last > chain.head.number; next--)
    if (next % READS_PER_TURN === 0) await setImmediate(undefined, { signal: options.signal });
  const last = next > 0 ? commitments.at(next - 1)?.batch : undefined;
  if (last) requireHashAt(options.node, last.last, last.hash);
  await options.checker?.update();
  const forcedIds = new ForcedIdIndex(options.bitcoin, commitments, next);
  for (; next < commitments.length; next++) {
    const commitment = commitments.at(next) as MinedCommitment;
    await deriveSpan(options, commitment, forcedIds);
    options.verified?.(commitment.batch.last, commitment);
  }
  if (options.checker) await requireChecked(options.checker);
}

async function requireChecked(checker: Checker): Promise<void> {
  await checker.update();
  const { rejection, failure } = checker;
  if (rejection) throw rejection;
  if (failure !== undefined) throw new BlockRejectedError("missing", `The blocks are not checked yet: ${failure}`);
}

/** The ids of forced transactions in commitments that are still to be executed. They are read only when needed. */
class ForcedIdIndex {
  readonly #bitcoin: BlockSource;
  readonly #commitments: CommitmentList;
  #next: number;
  readonly #found = new Set<string>();

  constructor(bitcoin: BlockSource, commitments: CommitmentList, first: number) {
    this.#bitcoin = bitcoin;
    this.#commitments = commitments;
    this.#next = first;
  }

  readonly has = (forcedId: Bytes): boolean => this.#found.has(toHex(forcedId));

  async search(forcedId: Bytes, from: MinedCommitment): Promise<void> {
    while (!this.has(forcedId) && this.#next < this.#commitments.length) {
      const next = this.#commitments.at(this.#next++) as MinedCommitment;
      if (next.parts.length === 0 || next.batch.last < from.batch.last) continue;
      for (const { extraData } of await decodePayload(await readPayload(this.#bitcoin, next)))
        this.#found.add(toHex(bitcoinReferenceOf({ number: 1n, extraData }).forcedId ?? EMPTY));
    }
  }
}

/** Validates a block as of the Bitcoin height of its commitment, so that later deadlines don't count against it. */
async function admit(
  { checker, allowsOverdue }: DeriveOptions,
  block: Block,
  commitment: MinedCommitment,
  forcedIds: ForcedIdIndex,
) {
  const options = { minedAt: commitment.height, isHandledLater: allowsOverdue ? () => true : forcedIds.has };
  // Try three times: the checker may first have to read Bitcoin, and only then find a forced transaction overdue.
  for (let attempt = 1; ; attempt++) {
    try {
      return checker?.admit(block, options);
    } catch (error) {
      if (!(error instanceof BlockRejectedError) || attempt === 3) throw error;
      await (error.forcedId ? forcedIds.search(error.forcedId, commitment) : checker?.update());
    }
  }
}

/** Throws unless the chain's block at this height has this hash. A pruned block is not compared. */
function requireHashAt({ chain }: ChainNode, height: bigint, hash: Hash): void {
  const localHash = chain.reader.hashAt(height);
  if (!localHash || areEqual(localHash, hash)) return;
  if (height === 0n) throw new MojaveError("config", "The rollup on Bitcoin has another genesis. Correct --network.");
  throw new ConflictingChainError(`Block ${height} is ${toHex(hash)} on Bitcoin, but ${toHex(localHash)} here.`);
}

async function deriveSpan(
  options: DeriveOptions,
  commitment: MinedCommitment,
  forcedIds: ForcedIdIndex,
): Promise<void> {
  const { bitcoin, node, added, signal } = options;
  const { chain } = node;
  const { batch, parts, txid, sequencer, keyHistory } = commitment;
  const { first, parentHash } = spanOf(commitment);
  const lastWithoutData = parts.length === 0 ? batch.last : first - 1n;
  if (lastWithoutData > chain.head.number)
    throw new MojaveError(
      "missing",
      `Bitcoin lacks the data of blocks ${chain.head.number + 1n} to ${lastWithoutData}. Begin with a folder or a backup that has them.`,
    );
  requireHashAt(node, first - 1n, parentHash);
  const blocks = await decodePayload(await readPayload(bitcoin, commitment));
  const invalid = (why: string) => new MojaveError("invalid", `Commitment ${txid} is not valid: ${why}`);
  if (BigInt(blocks.length) !== batch.last - first + 1n)
    throw invalid("it has another number of blocks than it names.");
  let unflushed = 0;
  for (const [index, data] of blocks.entries()) {
    const height = first + BigInt(index);
    if (height <= chain.head.number) {
      requireSameBlock(node, height, data);
      continue;
    }
    const candidate = executeBlock(data, node, keyHistory ? accountAt(keyHistory, height) : sequencer, invalid);
    if (height === batch.last && !areEqual(hashHeader(candidate.block.header), batch.hash))
      throw invalid(`its data does not lead to the hash that it names for block ${height}.`);
    const onAdded = await admit(options, candidate.block, commitment, forcedIds);
    chain.add(candidate);
    onAdded?.();
    added?.(data);
    unflushed += 1 + data.transactions.length;
    if (unflushed >= FLUSH_AFTER) await chain.flush();
    unflushed %= FLUSH_AFTER;
    await setImmediate(undefined, { signal });
  }
  await chain.flush();
}

function executeBlock(data: BlockData, node: ChainNode, sequencer: Address, invalid: (why: string) => Error) {
  try {
    return blockOf(data, node, sequencer);
  } catch (error) {
    // The commitment is not at fault, and must not be taken for an invalid one.
    if (error instanceof EvmError && error.code === "unknown-rule") throw new MojaveError("missing", error.message);
    throw error instanceof EvmError ? invalid(error.message) : error;
  }
}

/** The chain may end within a span: after a crash, or because it is from a backup. */
function requireSameBlock({ chain: { reader } }: ChainNode, height: bigint, data: BlockData): void {
  const hash = reader.hashAt(height);
  const block = hash && reader.block(hash);
  if (!block) return;
  const { header, transactions, withdrawals = [] } = block;
  const isSame =
    header.timestamp === data.timestamp &&
    areEqual(header.extraData, data.extraData) &&
    withdrawals.length === data.mints.length &&
    Buffer.concat(transactions.map(({ encoded }) => encoded)).equals(Buffer.concat(data.transactions));
  if (!isSame) throw new ConflictingChainError(`Block ${height} on Bitcoin is another than the one here.`);
}
