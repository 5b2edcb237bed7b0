/** Calculates a trie's root from all its entries, node by node. The twin of the quicker ways in src/trie. */
import { keccak256 } from "../../src/crypto/keccak.ts";
import { encodeRlp, encodeRlpList } from "../../src/rlp/encode.ts";
import {
  digitAt,
  EMPTY_ROOT,
  encodeExtension,
  encodeLeaf,
  NO_NODE,
  referenceTo,
  sharedLength,
} from "../../src/trie/node.ts";

/** Returns the root of entries in any order. Their keys must be unique. */
export function rootOf(entries) {
  if (entries.length === 0) return EMPTY_ROOT;
  const sorted = entries.toSorted(([a], [b]) => (a < b ? -1 : 1));
  return keccak256(build(sorted, 0, sorted.length, 0));
}

/** Returns the node for `sorted[from..to]`. All these keys must have the same first `depth` digits. */
function build(sorted, from, to, depth) {
  const [firstKey, firstValue] = sorted[from];
  if (to - from === 1) return encodeLeaf(firstKey.slice(depth), firstValue);
  // The entries are sorted, so a prefix of the first and the last key is shared by all keys between them.
  const shared = sharedLength(firstKey, depth, sorted[to - 1][0], depth);
  if (shared > 0) {
    const child = referenceTo(build(sorted, from, to, depth + shared));
    return encodeExtension(firstKey.slice(depth, depth + shared), child);
  }
  const children = Array(16).fill(NO_NODE);
  const endsHere = firstKey.length === depth;
  for (let start = endsHere ? from + 1 : from; start < to;) {
    const digit = digitAt(sorted[start][0], depth);
    let end = start + 1;
    while (end < to && digitAt(sorted[end][0], depth) === digit) end++;
    children[digit] = referenceTo(build(sorted, start, end, depth + 1));
    start = end;
  }
  return encodeRlpList([...children, endsHere ? encodeRlp(firstValue) : NO_NODE]);
}
