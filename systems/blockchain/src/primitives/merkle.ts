/** Merkle roots of a block's transaction ids and witnesses. */
import type { Steps } from "../time-slices.ts";
import type { Block } from "./block.ts";
import { sha256d, zeroHash } from "./hash.ts";
import { MAX_HASHES, pairHasher } from "./lanes/pairs.ts";
import { type Transaction, txid, wtxid } from "./transaction.ts";

export interface MerkleRoot {
  readonly root: Buffer;
  /**
   * Two equal hashes were combined at some level (CVE-2012-2459). Another list of transactions then has the same root.
   * So the block must be refused, but its hash must not be remembered as invalid.
   */
  readonly mutated: boolean;
}

/** The root of a tree over hashes in internal byte order. All zeros if there are no leaves. */
export function merkleRoot(leaves: readonly Buffer[]): MerkleRoot {
  if (leaves.length === 0) return { root: zeroHash, mutated: false };
  const usesSimd = leaves.length >= MIN_HASHES && leaves.length <= MAX_HASHES;
  const hasher = usesSimd ? pairHasher() : undefined;
  const hashes = hasher?.hashes ?? Buffer.alloc((leaves.length + 1) * HASH_BYTES);
  for (const [i, leaf] of leaves.entries()) hashes.set(leaf, i * HASH_BYTES);
  let mutated = false;
  for (let count = leaves.length; count > 1; count = Math.ceil(count / 2)) {
    mutated ||= hasEqualPair(hashes, count);
    // On a level with an odd number of hashes, the last is paired with itself.
    if (count % 2 === 1) hashes.copyWithin(count * HASH_BYTES, (count - 1) * HASH_BYTES, count * HASH_BYTES);
    if (hasher) hasher.hash(Math.ceil(count / 2));
    else hashPairs(hashes, Math.ceil(count / 2));
  }
  return { root: Buffer.from(hashes.subarray(0, HASH_BYTES)), mutated };
}

const HASH_BYTES = 32;
/** For smaller trees, nothing is gained that would be worth compiling the code for hashing four pairs at once. */
const MIN_HASHES = 8;

/** Compiles the SIMD hasher in a step of its own, so that the first large tree does not block the event loop. */
export function* prepareMerkle(leafCount: number): Steps<void> {
  yield;
  if (leafCount >= MIN_HASHES) pairHasher();
  yield;
}

/** Whether two equal hashes are about to be combined. */
function hasEqualPair(hashes: Buffer, count: number): boolean {
  const end = (count - 1) * HASH_BYTES;
  for (let left = 0; left < end; left += 2 * HASH_BYTES) {
    const right = left + HASH_BYTES;
    // Comparing the first bytes usually avoids the native call.
    if (hashes[left] === hashes[right] && hashes.compare(hashes, left, right, right, right + HASH_BYTES) === 0)
      return true;
  }
  return false;
}

/** Does the same as `PairHasher.hash`, on any machine and for trees of any size. */
function hashPairs(hashes: Buffer, count: number): void {
  for (let i = 0; i < count; i++)
    hashes.set(sha256d(hashes.subarray(2 * i * HASH_BYTES, 2 * (i + 1) * HASH_BYTES)), i * HASH_BYTES);
}

export const txMerkleRoot = (transactions: readonly Transaction[]): MerkleRoot => merkleRoot(transactions.map(txid));

/** BIP 141: the coinbase counts as zero, since it contains the commitment itself. */
export const witnessMerkleRoot = (transactions: readonly Transaction[]): Buffer =>
  merkleRoot(transactions.map((tx, i) => (i === 0 ? zeroHash : wtxid(tx)))).root;

const commitmentHeader = Buffer.from("6a24aa21a9ed", "hex");
const COMMITMENT_SIZE = 38;

/** The index of the coinbase's output with the witness commitment: the last that looks like one, or -1. */
const witnessCommitmentIndex = (coinbase: Transaction): number =>
  coinbase.outputs.findLastIndex(
    ({ script }) =>
      script.length >= COMMITMENT_SIZE && script.subarray(0, commitmentHeader.length).equals(commitmentHeader),
  );

/** The 32-byte witness commitment of a block. `reserved` is the witness of its coinbase: 32 bytes, normally zeros. */
export const witnessCommitment = (transactions: readonly Transaction[], reserved: Buffer = zeroHash): Buffer =>
  sha256d(Buffer.concat([witnessMerkleRoot(transactions), reserved]));

/** The output script that contains a commitment. */
export const witnessCommitmentScript = (commitment: Buffer): Buffer => Buffer.concat([commitmentHeader, commitment]);

/** The witness commitment in a block's coinbase. */
export function committedWitness(block: Block): Buffer | undefined {
  const coinbase = block.transactions[0];
  if (coinbase === undefined) return undefined;
  const script = coinbase.outputs[witnessCommitmentIndex(coinbase)]?.script;
  return script?.subarray(commitmentHeader.length, COMMITMENT_SIZE);
}

export const merkleParent = (left: Buffer, right: Buffer): Buffer => sha256d(Buffer.concat([left, right]));
