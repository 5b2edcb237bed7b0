/**
 * Proofs that transactions are in a block: a part of its merkle tree, as in Bitcoin's `merkleblock` messages (BIP 37).
 *
 * `flags` describes the tree from the root down, left before right. A node's flag is set if a proven transaction is
 * below it, and its children then follow. `hashes` has the hashes of the nodes without a flag and of the proven
 * transactions.
 */
import type { ByteReader, ByteWriter } from "./bytes.ts";
import { merkleParent } from "./merkle.ts";

export interface MerkleProof {
  /** The number of transactions in the block. */
  readonly count: number;
  readonly hashes: readonly Buffer[];
  readonly flags: readonly boolean[];
}

/** No block has more transactions: each has at least 60 bytes. */
const MAX_TRANSACTIONS = 4_000_000 / 240;
/** More than any tree has: at most two nodes for each transaction, and one for each level. */
const MAX_FLAG_BYTES = Math.ceil(MAX_TRANSACTIONS / 4) + 4;

const widthAt = (count: number, height: number): number => Math.ceil(count / 2 ** height);

function heightOf(count: number): number {
  let height = 0;
  while (widthAt(count, height) > 1) height++;
  return height;
}

/** Proves the transactions for which `isProven` returns true. `ids` has those of the whole block. */
export function proveTransactions(ids: readonly Buffer[], isProven: (id: Buffer) => boolean): MerkleProof {
  const levels: (readonly Buffer[])[] = [ids];
  for (let nodes = ids; nodes.length > 1; levels.push(nodes))
    nodes = Array.from({ length: widthAt(nodes.length, 1) }, (_, position) =>
      merkleParent(nodes[position * 2] as Buffer, nodes[position * 2 + 1] ?? (nodes[position * 2] as Buffer)),
    );
  const proven = ids.map(isProven);
  const hashes: Buffer[] = [];
  const flags: boolean[] = [];
  const visit = (height: number, position: number): void => {
    const hasProvenBelow = proven.slice(position * 2 ** height, (position + 1) * 2 ** height).includes(true);
    flags.push(hasProvenBelow);
    if (height === 0 || !hasProvenBelow) {
      hashes.push(levels[height]?.[position] as Buffer);
      return;
    }
    visit(height - 1, position * 2);
    if (position * 2 + 1 < widthAt(ids.length, height - 1)) visit(height - 1, position * 2 + 1);
  };
  visit(levels.length - 1, 0);
  return { count: ids.length, hashes, flags };
}

/** The root that a proof leads to, and what it proves. Undefined if the proof is not well-formed. */
export function checkProof({ count, hashes, flags }: MerkleProof) {
  if (count === 0 || count > MAX_TRANSACTIONS || hashes.length > count || flags.length < hashes.length)
    return undefined;
  const proven: Buffer[] = [];
  let [flagsUsed, hashesUsed] = [0, 0];
  const visit = (height: number, position: number): Buffer | undefined => {
    const hasProvenBelow = flags[flagsUsed++];
    if (hasProvenBelow === undefined) return undefined;
    if (height === 0 || !hasProvenBelow) {
      const nodeHash = hashes[hashesUsed++];
      if (nodeHash && hasProvenBelow) proven.push(nodeHash);
      return nodeHash;
    }
    const left = visit(height - 1, position * 2);
    if (left === undefined || position * 2 + 1 >= widthAt(count, height - 1)) return left && merkleParent(left, left);
    const right = visit(height - 1, position * 2 + 1);
    // Equal halves would let one tree stand for another with more transactions (CVE-2012-2459).
    return right === undefined || right.equals(left) ? undefined : merkleParent(left, right);
  };
  const root = visit(heightOf(count), 0);
  const isUsedUp = Math.ceil(flagsUsed / 8) === Math.ceil(flags.length / 8) && hashesUsed === hashes.length;
  return root && isUsedUp ? { root, proven } : undefined;
}

export function writeProof(writer: ByteWriter, { count, hashes, flags }: MerkleProof): void {
  writer.u32(count);
  writer.list(hashes, (hash) => writer.bytes(hash));
  const bytes = Buffer.alloc(Math.ceil(flags.length / 8));
  for (const [at, flag] of flags.entries()) if (flag) bytes[at >> 3] = (bytes[at >> 3] as number) | (1 << (at & 7));
  writer.varBytes(bytes);
}

export function readProof(reader: ByteReader): MerkleProof {
  const count = reader.u32();
  const hashes = reader.list(32, () => reader.hash());
  // A proof with so many flags is wrong anyway, and each takes much more memory than its bit.
  const flags = [...reader.varBytes().subarray(0, MAX_FLAG_BYTES)].flatMap((byte) =>
    Array.from({ length: 8 }, (_, bit) => ((byte >> bit) & 1) === 1),
  );
  return { count, hashes, flags };
}
