/**
 * The encoding of the nodes of a Merkle-Patricia trie (yellow paper, appendix D). Paths are strings of hexadecimal
 * digits, one for each nibble of a key. A parent contains a reference to each child: the node itself if it is shorter
 * than 32 bytes, and otherwise its hash as an RLP string.
 */
import { keccak256, keccakString } from "../crypto/keccak.ts";
import { encodeRlp, encodeRlpList } from "../rlp/encode.ts";
import type { Bytes, Hash } from "../types.ts";

/** The reference to a missing node: an empty string. */
export const NO_NODE: Bytes = Uint8Array.of(0x80);
/** The root of a trie without entries. */
export const EMPTY_ROOT: Hash = keccak256(NO_NODE);

const HASH_REFERENCE_BYTES = 33;

export function referenceTo(node: Bytes): Bytes {
  if (node.length < 32) return node;
  return keccakString(node);
}

/** Returns the root of a trie whose top node has this reference. */
export const rootFrom = (reference: Bytes): Hash =>
  reference.length === HASH_REFERENCE_BYTES ? new Uint8Array(reference.subarray(1)) : keccak256(reference);

export const encodeLeaf = (path: string, value: Bytes): Bytes => encodeRlp([encodePath(path, 2), value]);

export const encodeExtension = (path: string, child: Bytes): Bytes =>
  encodeRlpList([encodeRlp(encodePath(path, 0)), child]);

/**
 * The "hex prefix" encoding. The first nibble is 2 for a leaf and 0 for an extension, plus 1 if the number of nibbles
 * is odd.
 */
function encodePath(path: string, kind: 0 | 2): Bytes {
  const isOdd = path.length % 2;
  const bytes = new Uint8Array((path.length >> 1) + 1);
  bytes[0] = ((kind + isOdd) << 4) | (isOdd ? digitAt(path, 0) : 0);
  for (let index = isOdd, at = 1; index < path.length; index += 2)
    bytes[at++] = (digitAt(path, index) << 4) | digitAt(path, index + 1);
  return bytes;
}

/** Returns how many characters are the same in both strings from these positions on. */
export function sharedLength(a: string, fromA: number, b: string, fromB: number): number {
  const limit = Math.min(a.length - fromA, b.length - fromB);
  let length = 0;
  while (length < limit && a.charCodeAt(fromA + length) === b.charCodeAt(fromB + length)) length++;
  return length;
}

export const DIGITS = "0123456789abcdef";
/** Returns the value of one digit of a path. */
export function digitAt(path: string, index: number): number {
  const code = path.charCodeAt(index);
  return code < 58 ? code - 48 : code - 87;
}
