import { keccak256 } from "../crypto/keccak.ts";
import { EvmError } from "../errors.ts";
import { codeKey, hexOf, type RowReader } from "../state/rows.ts";
import { accountTrie, requireRow, slotTrie } from "../state/tries.ts";
import { encodeExtension, encodeLeaf, referenceTo } from "../trie/node.ts";
import { decodeRow, encodeStoredBranch, type StoredNode, type TrieRows } from "../trie/subtree.ts";
import type { Bytes, Hash } from "../types.ts";
import type { StateTries } from "./walk.ts";

/** Records what is read from a state, for an execution witness: trie nodes in Ethereum's encoding, and code. */
export class WitnessRecorder implements StateTries {
  readonly accounts: TrieRows;
  readonly #state: RowReader;
  readonly #nodes = new Map<string, Bytes>();
  readonly #codes = new Map<string, Bytes>();
  #bytesLeft: number;

  /** Throws `too-large` as soon as more than `maxBytes` are recorded. */
  constructor(state: RowReader, maxBytes: number) {
    this.#state = state;
    this.#bytesLeft = maxBytes;
    this.accounts = this.#recording(accountTrie(state));
  }

  get nodes(): readonly Bytes[] {
    return [...this.#nodes.values()];
  }

  get codes(): readonly Bytes[] {
    return [...this.#codes.values()];
  }

  slots(account: string): TrieRows {
    return this.#recording(slotTrie(this.#state, account));
  }

  code(hash: Hash): Bytes {
    const name = hexOf(hash);
    const code = requireRow(this.#state, codeKey(name));
    this.#add(this.#codes, name, code);
    return code;
  }

  #recording(trie: TrieRows): TrieRows {
    /** For leaves below the branches that were read, the depth at which each begins. */
    const depths = new Map<string, number>();
    return {
      node: (path) => {
        const row = trie.node(path);
        if (row) this.#addRow(path, row, depths);
        return row;
      },
      leaf: (key) => {
        const value = trie.leaf(key);
        this.#addNode(encodeLeaf(key.slice(depths.get(key)), value));
        return value;
      },
    };
  }

  /**
   * Records the node or nodes of a row: a branch, and the extension before it if there is one. In a trie with a single
   * leaf, the row is that leaf, which is recorded when it is read.
   */
  #addRow(path: string, row: Bytes, depths: Map<string, number>): void {
    const node = decodeRow(row);
    if (node.kind === "stored") return void depths.set(node.key, 0);
    const depth = path.length + node.path.length + 1;
    for (const child of node.children as readonly (StoredNode | undefined)[])
      if (child?.isLeaf) depths.set(child.key, depth);
    const branch = encodeStoredBranch(node);
    this.#addNode(branch);
    if (node.path) this.#addNode(encodeExtension(node.path, referenceTo(branch)));
  }

  #addNode(node: Bytes): void {
    // Shorter nodes are contained in the node before them.
    if (node.length >= 32) this.#add(this.#nodes, hexOf(keccak256(node)), node);
  }

  #add(to: Map<string, Bytes>, name: string, bytes: Bytes): void {
    if (to.has(name)) return;
    to.set(name, bytes);
    this.#bytesLeft -= bytes.length;
    if (this.#bytesLeft < 0)
      throw new EvmError("too-large", "What these blocks read does not fit into one witness. Take fewer blocks.");
  }
}
