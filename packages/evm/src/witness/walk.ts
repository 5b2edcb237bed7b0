/**
 * Reads a state by walking its Merkle-Patricia tries. The code that records an execution witness and the code that
 * executes blocks from it both use this, so that the first reads everything that the second needs. That includes nodes
 * which are needed only for removals: if a branch is left with one child, this child replaces it, even if nothing else
 * has read it.
 */
import { asRlpBytes, decodeRlp } from "../rlp/decode.ts";
import { decodeAccountRow, encodeAccountRow } from "../state/account.ts";
import { accountNodeKey, type RowKey, type RowReader, slotNodeKey } from "../state/rows.ts";
import { DIGITS, digitAt } from "../trie/node.ts";
import { decodeRow, type StoredNode, type TrieRows } from "../trie/subtree.ts";
import type { Bytes, Hash } from "../types.ts";

/** The tries of a state, complete or in part. An incomplete one throws if a missing node is requested. */
export interface StateTries {
  readonly accounts: TrieRows;
  /** Returns the trie of an account's slots. The account is identified by its hashed address. */
  slots(account: string, root: Hash): TrieRows;
}

const KEY_DIGITS = 64;

export class TrieStateReader implements RowReader {
  readonly #tries: StateTries;
  readonly #slots = new Map<string, TrieRows | undefined>();
  readonly #known = new Map<RowKey, Bytes | undefined>();

  constructor(tries: StateTries) {
    this.#tries = tries;
  }

  /** Does not find code, because the tries do not contain it. */
  get(key: RowKey): Bytes | undefined {
    const known = this.#known.get(key);
    if (known || this.#known.has(key)) return known;
    const row = this.#find(key[0] as string, key.slice(1));
    this.#known.set(key, row);
    return row;
  }

  #find(kind: string, name: string): Bytes | undefined {
    if (kind === "n") return this.#tries.accounts.node(name);
    if (kind === "a") {
      const value = this.#valueIn(this.#tries.accounts, accountNodeKey, name);
      return value && encodeAccountRow(decodeAccountRow(value));
    }
    if (kind !== "s" && kind !== "t") return undefined;
    const [account, rest] = [name.slice(0, KEY_DIGITS), name.slice(KEY_DIGITS)];
    const slots = this.#slotsOf(account);
    if (!slots || kind === "t") return slots?.node(rest);
    const value = this.#valueIn(slots, (path) => slotNodeKey(account, path), rest);
    return value && asRlpBytes(decodeRlp(value));
  }

  #slotsOf(account: string): TrieRows | undefined {
    if (!this.#slots.has(account)) {
      const row = this.get(`a${account}`);
      this.#slots.set(account, row && this.#tries.slots(account, decodeAccountRow(row).storageRoot));
    }
    return this.#slots.get(account);
  }

  /** Returns undefined if the trie shows that the key does not exist. */
  #valueIn(trie: TrieRows, rowKey: (path: string) => RowKey, key: string): Bytes | undefined {
    for (let path = ""; ; ) {
      const row = this.get(rowKey(path));
      if (!row) return undefined;
      const node = decodeRow(row);
      let leaf = node.kind === "stored" ? node : undefined;
      if (node.kind === "branch") {
        const stem = path + node.path;
        const digit = digitAt(key, stem.length);
        const child = key.startsWith(stem) ? (node.children[digit] as StoredNode | undefined) : undefined;
        if (!child) return undefined;
        path = stem + DIGITS[digit];
        leaf = child.isLeaf ? child : undefined;
      }
      if (!leaf) continue;
      // Read the leaf even if it has another key, because it proves that this key does not exist.
      const value = trie.leaf(leaf.key);
      return leaf.key === key ? value : undefined;
    }
  }
}
