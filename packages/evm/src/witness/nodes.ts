/**
 * Partial tries, built from the nodes of an execution witness. Nodes are looked up by hash, so a tampered node is
 * reported as missing.
 */
import { areEqual, concat } from "../bytes/bytes.ts";
import { keccak256 } from "../crypto/keccak.ts";
import { EvmError } from "../errors.ts";
import { asRlpBytes, decodeRlp, splitRlpList } from "../rlp/decode.ts";
import { hexOf } from "../state/rows.ts";
import { DIGITS, EMPTY_ROOT, NO_NODE, referenceTo } from "../trie/node.ts";
import { type Branch, encodeRow, type StoredNode, storedFrom, type TrieRows } from "../trie/subtree.ts";
import type { Bytes, Hash } from "../types.ts";
import type { StateTries } from "./walk.ts";

type Nodes = ReadonlyMap<string, Bytes>;

const KEY_DIGITS = 64;
const HASH_PREFIX = 0xa0;

/** The result throws `malformed` if it needs nodes that are missing. */
export function triesOf(nodes: readonly Bytes[], root: Hash): StateTries {
  const byHash = new Map(nodes.map((node) => [hexOf(keccak256(node)), node]));
  return { accounts: new PartialTrie(byHash, root), slots: (_, slotsRoot) => new PartialTrie(byHash, slotsRoot) };
}

class PartialTrie implements TrieRows {
  readonly #nodes: Nodes;
  /** References by path, for nodes whose parents were read. */
  readonly #references = new Map<string, Bytes>();
  readonly #values = new Map<string, Bytes>();

  constructor(nodes: Nodes, root: Hash) {
    this.#nodes = nodes;
    if (!areEqual(root, EMPTY_ROOT)) this.#references.set("", concat(Uint8Array.of(HASH_PREFIX), root));
  }

  node(path: string): Bytes | undefined {
    const reference = this.#references.get(path);
    if (!reference && path === "") return undefined;
    const encoded = reference && this.#read(reference);
    if (!encoded) throw missingFromWitness(`a node of a trie, at ${path || "its root"}`);
    const node = parse(encoded);
    if (node.kind === "leaf") return encodeRow(this.#leafAt(path, node, referenceTo(encoded)));
    return encodeRow(node.kind === "branch" ? this.#branch(path, "", node) : this.#extended(path, node));
  }

  leaf(key: string): Bytes {
    const value = this.#values.get(key);
    if (value) return value;
    throw missingFromWitness(`the leaf ${key}`);
  }

  #extended(nodePath: string, { path, child }: Extension): Branch {
    const encoded = this.#read(child);
    if (!encoded) throw missingFromWitness(`a node of a trie, at ${nodePath + path}`);
    const node = parse(encoded);
    if (node.kind !== "branch" || path === "") throw malformed("an extension that leads to no branch");
    return this.#branch(nodePath, path, node);
  }

  #branch(nodePath: string, path: string, { references }: ParsedBranch): Branch {
    const children = references.map((reference, digit) => {
      if (areEqual(reference, NO_NODE)) return undefined;
      const below = nodePath + path + DIGITS[digit];
      this.#references.set(below, reference);
      const encoded = this.#read(reference);
      const node = encoded && parse(encoded);
      // A missing child is treated as a branch. That does no harm until somebody reads it.
      return node?.kind === "leaf" ? this.#leafAt(below, node, reference) : storedFrom(reference);
    });
    return { kind: "branch", path, children };
  }

  #leafAt(nodePath: string, { path, value }: ParsedLeaf, reference: Bytes): StoredNode {
    const key = nodePath + path;
    if (key.length !== KEY_DIGITS) throw malformed(`a leaf whose key has ${key.length} digits`);
    this.#values.set(key, value);
    return storedFrom(reference, key);
  }

  #read(reference: Bytes): Bytes | undefined {
    return reference[0] === HASH_PREFIX ? this.#nodes.get(hexOf(reference.subarray(1))) : reference;
  }
}

interface ParsedLeaf {
  readonly kind: "leaf";
  readonly path: string;
  readonly value: Bytes;
}
interface Extension {
  readonly kind: "extension";
  readonly path: string;
  readonly child: Bytes;
}
interface ParsedBranch {
  readonly kind: "branch";
  readonly references: readonly Bytes[];
}

function parse(node: Bytes): ParsedLeaf | Extension | ParsedBranch {
  const items = splitRlpList(node, 17);
  if (items.length === 17) return { kind: "branch", references: items.slice(0, 16) };
  const [first, second] = items;
  if (!first || !second || items.length !== 2) throw malformed(`a node of ${items.length} items`);
  const digits = hexOf(asRlpBytes(decodeRlp(first)));
  // Hex-prefix encoding: the first digit says leaf (2) or extension (0), plus 1 if the path's length is odd.
  const flag = Number.parseInt(digits[0] ?? "f", 16);
  if (flag > 3) throw malformed("a path without its kind");
  const path = digits.slice(flag % 2 === 1 ? 1 : 2);
  return flag >= 2
    ? { kind: "leaf", path, value: asRlpBytes(decodeRlp(second)) }
    : { kind: "extension", path, child: second };
}

export const missingFromWitness = (description: string): EvmError =>
  new EvmError("malformed", `The witness lacks ${description}. Create it again.`);
const malformed = (description: string): EvmError => new EvmError("malformed", `The witness holds ${description}.`);
