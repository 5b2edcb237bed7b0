/**
 * Compares the flat rows of a state with its tries. Each check is about one row and those directly below it. So the
 * rows can be checked in any order, and a walk can go on in a later state.
 */
import { areEqual } from "../bytes/bytes.ts";
import { EMPTY_CODE_HASH, keccakHex } from "../crypto/keccak.ts";
import { EMPTY_ROOT } from "../trie/node.ts";
import type { TrieRows } from "../trie/subtree.ts";
import { leadsTo, matchesChildren, storedRoot } from "../trie/verify.ts";
import type { Bytes, Hash } from "../types.ts";
import { decodeAccountRow } from "./account.ts";
import {
  ACCOUNT_NODE_PREFIX,
  ACCOUNT_PREFIX,
  accountKey,
  codeKey,
  hexOf,
  isPermanent,
  type RowKey,
  type RowReader,
  SLOT_NODE_PREFIX,
  SLOT_PREFIX,
} from "./rows.ts";
import { accountTrie, slotTrie } from "./tries.ts";

const TRIE_PREFIXES = ACCOUNT_PREFIX + ACCOUNT_NODE_PREFIX + SLOT_PREFIX + SLOT_NODE_PREFIX;
/** In the key of a slot or of its trie's node, the account's hash ends here. */
const ACCOUNT_END = 65;

/** Whether the row is a leaf or a node of a trie. */
export const isInTrie = (key: RowKey): boolean => TRIE_PREFIXES.includes(key[0] as string);
const isOfSlots = (key: RowKey): boolean => key[0] === SLOT_PREFIX || key[0] === SLOT_NODE_PREFIX;
const pathOf = (key: RowKey): string => key.slice(isOfSlots(key) ? ACCOUNT_END : 1);
const trieOf = (rows: RowReader, key: RowKey): TrieRows =>
  isOfSlots(key) ? slotTrie(rows, key.slice(1, ACCOUNT_END)) : accountTrie(rows);

/** Whether the state with this root must have the row, which `isInTrie`. Throws `corrupt` if a node above it is missing. */
export function isReferenced(rows: RowReader, root: Hash, key: RowKey): boolean {
  const isFound = leadsTo(trieOf(rows, key), pathOf(key));
  if (isFound !== undefined) return isFound;
  // The trie has no top node, which is right only if it is empty.
  if (!isOfSlots(key)) return !areEqual(root, EMPTY_ROOT);
  const owner = accountKey(key.slice(1, ACCOUNT_END));
  const account = rows.get(owner);
  return account ? !areEqual(decodeAccountRow(account).storageRoot, EMPTY_ROOT) : isReferenced(rows, root, owner);
}

export const hasRoot = (rows: RowReader, root: Hash): boolean => areEqual(storedRoot(accountTrie(rows)), root);

/** Whether a row, or its absence, agrees with the rest of the state. Rows that can't be decoded may throw anything. */
export function isConsistent(rows: RowReader, root: Hash, key: RowKey, row: Bytes | undefined): boolean {
  if (isPermanent(key)) return row !== undefined && keccakHex(row) === key.slice(1);
  if (!isInTrie(key) || isReferenced(rows, root, key) !== (row !== undefined)) return false;
  // A leaf's value is checked with the node above it.
  if (!row || key[0] === SLOT_PREFIX) return true;
  if (key[0] !== ACCOUNT_PREFIX) return matchesChildren(trieOf(rows, key), pathOf(key));
  const { storageRoot, codeHash } = decodeAccountRow(row);
  const hasCode = areEqual(codeHash, EMPTY_CODE_HASH) || rows.get(codeKey(hexOf(codeHash))) !== undefined;
  return hasCode && areEqual(storedRoot(slotTrie(rows, key.slice(1))), storageRoot);
}
