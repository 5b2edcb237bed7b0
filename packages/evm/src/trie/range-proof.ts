/**
 * Verifies range proofs of a Merkle-Patricia trie, for snapshots. A partial trie must hold exactly the full trie's
 * entries up to `key`. The child hashes to the left of the path to `key` commit to all earlier entries. So it is enough
 * to compare those hashes in the partial trie with the ones in a Merkle proof of `key`.
 */
import { areEqual, compare } from "../bytes/bytes.ts";
import { EvmError } from "../errors.ts";
import { asRlpBytes, decodeRlp, splitRlpList } from "../rlp/decode.ts";
import type { Bytes, Hash } from "../types.ts";
import { digitAt, NO_NODE, referenceTo, rootFrom } from "./node.ts";
import { prove } from "./read.ts";
import type { TrieRows } from "./subtree.ts";

/** Throws `malformed` unless the proof shows that `partialTrie`, which must have the key, is complete and correct. */
export function verifyRangeProof(
  partialTrie: TrieRows,
  partialRoot: Hash,
  key: string,
  proof: readonly Bytes[],
  root: Hash,
): void {
  const actual = commitmentsUpTo(key, prove(partialTrie, key), partialRoot);
  const proven = commitmentsUpTo(key, proof, root);
  if (actual.length !== proven.length || actual.some((item, index) => compare(item, proven[index] as Bytes) !== 0))
    throw new EvmError("malformed", "These entries are not those of the state that was asked for.");
}

const wrongProof = (): EvmError =>
  new EvmError("malformed", "A proof does not lead from the state's root to its entry.");

/**
 * Returns the leaf's value and, for each branch on the path that has children to the left of it, the depth and their
 * references.
 */
function commitmentsUpTo(key: string, proof: readonly Bytes[], root: Hash): readonly Bytes[] {
  const leftHashes: Bytes[] = [];
  const nodes = [...proof];
  let node = nodes.shift();
  if (!node || !areEqual(rootFrom(referenceTo(node)), root)) throw wrongProof();
  for (let depth = 0; ;) {
    const items = splitRlpList(node);
    let next: Bytes;
    if (items.length === 17) {
      const digit = digitAt(key, depth);
      const left = items.slice(0, digit);
      if (left.some((reference) => !areEqual(reference, NO_NODE))) leftHashes.push(Uint8Array.of(depth), ...left);
      next = items[digit] as Bytes;
      depth++;
    } else {
      const path = Buffer.from(asRlpBytes(decodeRlp(items[0] as Bytes))).toString("hex");
      const digits = path.slice(Number.parseInt(path[0] as string, 16) % 2 ? 1 : 2);
      if (!key.startsWith(digits, depth)) throw wrongProof();
      next = items[1] as Bytes;
      depth += digits.length;
      if (depth === key.length && nodes.length === 0) return [...leftHashes, next];
    }
    node = next[0] === 0xa0 ? nodes.shift() : next;
    if (!node || depth >= key.length || !areEqual(referenceTo(node), next)) throw wrongProof();
  }
}
