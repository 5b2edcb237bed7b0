/** Access to the Merkle-Patricia tries, of accounts and of each account's slots, in the key-value rows of a state. */
import { EvmError } from "../errors.ts";
import { encodeRlp } from "../rlp/encode.ts";
import type { TrieRows } from "../trie/subtree.ts";
import type { Bytes } from "../types.ts";
import { decodeAccountRow, encodeAccount } from "./account.ts";
import { accountKey, accountNodeKey, type RowKey, type RowReader, slotKey, slotNodeKey } from "./rows.ts";

/** The trie of all accounts. */
export const accountTrie = (rows: RowReader): TrieRows => ({
  node: (path) => node(rows, accountNodeKey(path), path),
  leaf: (account) => encodeAccount(decodeAccountRow(requireRow(rows, accountKey(account)))),
});

/** The trie of one account's slots. */
export const slotTrie = (rows: RowReader, account: string): TrieRows => ({
  node: (path) => node(rows, slotNodeKey(account, path), path),
  leaf: (slot) => encodeRlp(requireRow(rows, slotKey(account, slot))),
});

const node = (rows: RowReader, key: RowKey, path: string): Bytes | undefined =>
  path === "" ? rows.get(key) : requireRow(rows, key);

export const MISSING_ROW = "a row of the state is missing";

export function requireRow(rows: RowReader, key: RowKey): Bytes {
  const row = rows.get(key);
  if (row) return row;
  if (rows.damaged) throw rows.damaged(MISSING_ROW);
  throw new EvmError("corrupt", `The state lacks the row ${key}. Restore it from a snapshot or another node.`);
}
