/**
 * Reads a state by walking its Merkle-Patricia tries. The code that records an execution witness and the code that
 * executes blocks from it both use this, so that the first reads everything that the second needs. That includes nodes
 * which are needed only for removals: if a branch is left with one child, this child replaces it, even if nothing else
 * has read it.
 */
import { asRlpBytes, decodeRlp } from "../rlp/decode.ts";
import { decodeAccountRow, encodeAccountRow } from "../state/account.ts";
import {
  ACCOUNT_NODE_PREFIX,
  ACCOUNT_PREFIX,
  accountKey,
  accountNodeKey,
  type RowKey,
  type RowReader,
  SLOT_NODE_PREFIX,
  SLOT_PREFIX,
  slotNodeKey,
} from "../state/rows.ts";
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
  readonly #slotTries = new Map<string, TrieRows | undefined>();
  readonly #rowCache = new Map<RowKey, Bytes | undefined>();

  constructor(tries: StateTries) {
    this.#tries = tries;
  }

  /** Does not find code, because the tries do not contain it. */
  get(key: RowKey): Bytes | undefined {
    const cached = this.#rowCache.get(key);
    if (cached || this.#rowCache.has(key)) return cached;
    const row = this.#readRow(key[0] as string, key.slice(1));
    this.#rowCache.set(key, row);
    return row;
  }

  #readRow(prefix: string, suffix: string): Bytes | undefined {
    if (prefix === ACCOUNT_NODE_PREFIX) return this.#tries.accounts.node(suffix);
    if (prefix === ACCOUNT_PREFIX) {
      const value = this.#walkToValue(this.#tries.accounts, accountNodeKey, suffix);
      return value && encodeAccountRow(decodeAccountRow(value));
    }
    if (prefix !== SLOT_PREFIX && prefix !== SLOT_NODE_PREFIX) return undefined;
    const [account, slotOrPath] = [suffix.slice(0, KEY_DIGITS), suffix.slice(KEY_DIGITS)];
    const slotTrie = this.#slotTrieOf(account);
    if (!slotTrie || prefix === SLOT_NODE_PREFIX) return slotTrie?.node(slotOrPath);
    const value = this.#walkToValue(slotTrie, (path) => slotNodeKey(account, path), slotOrPath);
    return value && asRlpBytes(decodeRlp(value));
  }

  #slotTrieOf(account: string): TrieRows | undefined {
    if (!this.#slotTries.has(account)) {
      const row = this.get(accountKey(account));
      this.#slotTries.set(account, row && this.#tries.slots(account, decodeAccountRow(row).storageRoot));
    }
    return this.#slotTries.get(account);
  }

  /** Walks from the root along the key's digits. Returns undefined if the trie shows that the key does not exist. */
  #walkToValue(trie: TrieRows, nodeKeyAt: (path: string) => RowKey, key: string): Bytes | undefined {
    for (let path = ""; ;) {
      const row = this.get(nodeKeyAt(path));
      if (!row) return undefined;
      const node = decodeRow(row);
      let leaf = node.kind === "stored" ? node : undefined;
      if (node.kind === "branch") {
        const branchPath = path + node.path;
        const digit = digitAt(key, branchPath.length);
        const child = key.startsWith(branchPath) ? (node.children[digit] as StoredNode | undefined) : undefined;
        if (!child) return undefined;
        path = branchPath + DIGITS[digit];
        leaf = child.isLeaf ? child : undefined;
      }
      if (!leaf) continue;
      // Read the leaf even if it has another key, because it proves that this key does not exist.
      const value = trie.leaf(leaf.key);
      return leaf.key === key ? value : undefined;
    }
  }
}
