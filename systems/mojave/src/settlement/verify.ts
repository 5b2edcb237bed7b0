/** Compares the rollup's commitments on Bitcoin with a node's blocks. */
import { type Address, fromHex, toHex } from "@coracle/evm";
import { decodeProof, proverOf } from "../batch/proof.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { spanOf } from "./commitment.ts";
import { type MinedCommitment, openReader, type VaultLookup, withoutReplaced } from "./reader.ts";

/** A block in the form that Ethereum's JSON-RPC returns. */
export interface NodeBlock {
  readonly hash: string;
  readonly parentHash: string;
  readonly stateRoot: string;
  readonly miner: string;
}

export interface RollupNode {
  chainId(): Promise<bigint>;
  /** Undefined if the node does not have the block yet. */
  block(number: bigint): Promise<NodeBlock | undefined>;
  /** The height from which on the node will keep its blocks during a verification. */
  firstHeight(): Promise<bigint>;
  /** The height of the last block that the node calls settled on Bitcoin. */
  finalized(): Promise<bigint>;
}

export interface Difference {
  readonly batch: bigint;
  /** The value that differs, such as `hash of block 120`. */
  readonly what: string;
  readonly onBitcoin: string;
  readonly expected: string;
}

export interface Verification {
  readonly sequencer: Address;
  /** The accounts that signed the proofs, without duplicates. */
  readonly provers: readonly Address[];
  /** The valid commitments. Each covers the batches since the one before. */
  readonly commitments: readonly MinedCommitment[];
  /** Commitments superseded by later ones to the same batches, after a restore or a rewrite of blocks. */
  readonly replaced: readonly MinedCommitment[];
  /** Batches that begin below this height were checked only against each other, because the node has pruned them. */
  readonly firstHeight: bigint;
  readonly difference: Difference | undefined;
}

export interface VerifyOptions {
  readonly bitcoin: Bitcoin;
  readonly node: RollupNode;
  /** Default: the account that made the node's first block. */
  readonly sequencer?: Address | undefined;
  /** The height on Bitcoin from which to look for commitments. Default: 0. */
  readonly fromHeight?: number | undefined;
  /** See `RollupIdentity.firstReveal`. */
  readonly firstReveal?: string | undefined;
  readonly vaultBefore?: VaultLookup;
}

export async function verifyCommitments(options: VerifyOptions): Promise<Verification> {
  const { bitcoin, node, fromHeight, firstReveal, vaultBefore } = options;
  const chainId = await node.chainId();
  const sequencer =
    options.sequencer ?? fromHex((await node.block(await node.firstHeight()))?.miner ?? toHex(ZERO_ADDRESS));
  const finalized = await node.finalized();
  const rollup = { chainId, sequencer, firstReveal, vaultBefore };
  const { commitments, replaced } = withoutReplaced((await openReader(bitcoin, rollup, fromHeight)).commitments());
  const provers = new Map(commitments.map(proverIn).map((account) => [toHex(account), account]));
  const firstHeight = await node.firstHeight();
  return {
    firstHeight,
    sequencer: commitments[0]?.sequencer ?? sequencer,
    provers: [...provers.values()],
    commitments,
    replaced,
    difference: (await firstDifference(commitments, node, firstHeight)) ?? uncommittedFinality(commitments, finalized),
  };
}

/** The difference if the node calls a block finalized that no commitment covers. */
function uncommittedFinality(commitments: readonly MinedCommitment[], finalized: bigint): Difference | undefined {
  const { number = 0n, last = 0n } = commitments.at(-1)?.batch ?? {};
  if (finalized <= last) return undefined;
  const expected = `${finalized} or later, since the node calls that block finalized`;
  return { batch: number + 1n, what: "last committed block", onBitcoin: String(last), expected };
}

const ZERO_ADDRESS: Address = new Uint8Array(20);

function proverIn({ proof, batch, chainId }: MinedCommitment): Address {
  try {
    return proverOf(decodeProof(proof), batch, chainId) ?? ZERO_ADDRESS;
  } catch {
    return ZERO_ADDRESS;
  }
}

async function firstDifference(
  commitments: readonly MinedCommitment[],
  node: RollupNode,
  firstHeight: bigint,
): Promise<Difference | undefined> {
  let before: MinedCommitment | undefined;
  for (const commitment of commitments) {
    const { number: batch } = commitment.batch;
    const isPruned = spanOf(commitment).first < firstHeight;
    const comparisons = await startComparisons(commitment, before, isPruned ? undefined : node);
    // The last committed block is always compared. Its hash leads to all blocks before it.
    if (!isPruned || commitment === commitments.at(-1)) comparisons.push(...(await endComparisons(commitment, node)));
    for (const [what, onBitcoin, expected] of comparisons)
      if (onBitcoin !== expected) return { batch, what, onBitcoin, expected };
    before = commitment;
  }
  return undefined;
}

type Comparison = readonly [what: string, onBitcoin: string, expected: string];

const noBlock = (height: bigint): string => `the node has no block ${height}`;

/** Where a commitment begins, with the values expected from the previous commitment and the node. */
async function startComparisons(
  commitment: MinedCommitment,
  before: MinedCommitment | undefined,
  node: RollupNode | undefined,
): Promise<Comparison[]> {
  const { after, first, parentHash } = spanOf(commitment);
  const parent = node ? (await node.block(first))?.parentHash : toHex(before?.batch.hash ?? parentHash);
  return [
    ["number of the batch", String(after + 1n), String((before?.batch.number ?? 0n) + 1n)],
    ["height of its first block", String(first), String((before?.batch.last ?? 0n) + 1n)],
    [`parent of block ${first}`, toHex(parentHash), parent ?? noBlock(first)],
  ];
}

async function endComparisons({ batch }: MinedCommitment, node: RollupNode): Promise<Comparison[]> {
  const { last, hash, stateRoot } = batch;
  const end = await node.block(last);
  return [
    [`hash of block ${last}`, toHex(hash), end?.hash ?? noBlock(last)],
    [`state root of block ${last}`, toHex(stateRoot), end?.stateRoot ?? noBlock(last)],
  ];
}
