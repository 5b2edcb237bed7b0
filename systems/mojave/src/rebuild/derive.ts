/** Derives the rollup's blocks from their data on Bitcoin, by executing it. */
import { setImmediate } from "node:timers/promises";
import { type Address, areEqual, type ChainNode, EvmError, type Hash, hashHeader, toHex } from "@coracle/evm";
import type { Source } from "../bitcoin/follow.ts";
import { blockOf } from "../data/blocks.ts";
import { type BlockData, decodePayload } from "../data/payload.ts";
import { MojaveError, OtherBranch } from "../errors.ts";
import { spanOf } from "../settlement/commitment.ts";
import { type Committed, readPayload } from "../settlement/reader.ts";

export interface DeriveOptions {
  readonly bitcoin: Source;
  readonly node: ChainNode;
  /** Called after each new block. */
  readonly added?: (data: BlockData) => void;
  /** Called after each span whose last block has the hash on Bitcoin. Until then, its blocks may be wrong. */
  readonly verified?: (height: bigint) => void;
  readonly signal?: AbortSignal;
}

/** Waits for the disk after this many blocks and transactions, or they would pile up in memory. */
const FLUSH_AFTER = 2_000;

/**
 * Adds the blocks of these commitments that the chain lacks. Resolves only if the chain then has the hashes on Bitcoin.
 *
 * Rejects with `OtherBranch` if the chain has other blocks, with `missing` if Bitcoin has only the hashes of some, and
 * with `invalid` if the data does not lead to the hash beside it. The blocks before the fault stay.
 */
export async function derive(options: DeriveOptions, commitments: readonly Committed[]): Promise<void> {
  const { chain } = options.node;
  const known = commitments.findLastIndex(({ batch }) => batch.last <= chain.head.number);
  const last = commitments[known]?.batch;
  if (last) requireOwn(options.node, last.last, last.hash);
  for (const commitment of commitments.slice(known + 1)) {
    await deriveSpan(options, commitment);
    options.verified?.(commitment.batch.last);
  }
}

/** A pruned block is not compared. */
function requireOwn({ chain }: ChainNode, height: bigint, hash: Hash): void {
  const own = chain.reader.hashAt(height);
  if (!own || areEqual(own, hash)) return;
  if (height === 0n) throw new MojaveError("config", "The rollup on Bitcoin has another genesis. Correct --network.");
  throw new OtherBranch(`Block ${height} is ${toHex(hash)} on Bitcoin, but ${toHex(own)} here.`);
}

async function deriveSpan(options: DeriveOptions, commitment: Committed): Promise<void> {
  const { bitcoin, node, added, signal } = options;
  const { chain } = node;
  const { batch, parts, txid, sequencer } = commitment;
  const { first, parentHash } = spanOf(commitment);
  const lacking = parts.length === 0 ? batch.last : first - 1n;
  if (lacking > chain.head.number)
    throw new MojaveError(
      "missing",
      `Bitcoin lacks the data of blocks ${chain.head.number + 1n} to ${lacking}. Begin with a folder or a backup that has them.`,
    );
  requireOwn(node, first - 1n, parentHash);
  const blocks = await decodePayload(await readPayload(bitcoin, commitment));
  const invalid = (why: string) => new MojaveError("invalid", `Commitment ${txid} is not valid: ${why}`);
  if (BigInt(blocks.length) !== batch.last - first + 1n)
    throw invalid("it has another number of blocks than it names.");
  let unflushed = 0;
  for (const [index, data] of blocks.entries()) {
    const height = first + BigInt(index);
    if (height <= chain.head.number) {
      requireSame(node, height, data);
      continue;
    }
    const candidate = executed(data, node, sequencer, invalid);
    if (height === batch.last && !areEqual(hashHeader(candidate.block.header), batch.hash))
      throw invalid(`its data does not lead to the hash that it names for block ${height}.`);
    chain.add(candidate);
    added?.(data);
    unflushed += 1 + data.transactions.length;
    if (unflushed >= FLUSH_AFTER) await chain.flush();
    unflushed %= FLUSH_AFTER;
    await setImmediate(undefined, { signal });
  }
  await chain.flush();
}

function executed(data: BlockData, node: ChainNode, sequencer: Address, invalid: (why: string) => Error) {
  try {
    return blockOf(data, node, sequencer);
  } catch (error) {
    throw error instanceof EvmError ? invalid(error.message) : error;
  }
}

/** The chain may end within a span: after a crash, or because it is from a backup. */
function requireSame({ chain: { reader } }: ChainNode, height: bigint, data: BlockData): void {
  const hash = reader.hashAt(height);
  const block = hash && reader.block(hash);
  if (!block) return;
  const { header, transactions, withdrawals = [] } = block;
  const isSame =
    header.timestamp === data.timestamp &&
    areEqual(header.extraData, data.extraData) &&
    withdrawals.length === data.credits.length &&
    Buffer.concat(transactions.map(({ encoded }) => encoded)).equals(Buffer.concat(data.transactions));
  if (!isSame) throw new OtherBranch(`Block ${height} on Bitcoin is another than the one here.`);
}
