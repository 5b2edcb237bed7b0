/** Applies a block's changes to the key-value rows of its parent's state, and calculates the new state root. */
import { areEqual } from "../bytes/bytes.ts";
import { withoutLeadingZeros } from "../bytes/integers.ts";
import { encodeRlp } from "../rlp/encode.ts";
import { EMPTY_ROOT } from "../trie/node.ts";
import { keysOf } from "../trie/read.ts";
import { type Change, updateTrie } from "../trie/update.ts";
import type { AccountChange, Bytes, Hash, StateChanges } from "../types.ts";
import { decodeAccountRow, encodeAccount, encodeAccountRow } from "./account.ts";
import {
  accountKey,
  accountNodeKey,
  codeKey,
  hashedHex,
  hexOf,
  Overlay,
  preimageKey,
  type RowReader,
  slotKey,
  slotNodeKey,
} from "./rows.ts";
import { accountTrie, slotTrie } from "./tries.ts";

export interface AppliedChanges {
  readonly root: Hash;
  /** The state after the changes. Its `rows` contain only those that differ from the parent's. */
  readonly state: Overlay;
}

/** The rows that are being changed. */
interface Target {
  readonly rows: Overlay;
  /** Whether a new account or slot gets a row with its address or key. */
  readonly keepsPreimages: boolean;
}

/** `parentRoot` is the root of the state in `parent`. */
export function applyChanges(
  parent: RowReader,
  parentRoot: Hash,
  { accounts, codes }: StateChanges,
  keepsPreimages = false,
): AppliedChanges {
  const rows = new Overlay(parent);
  const target = { rows, keepsPreimages };
  for (const { hash, code } of codes) {
    const key = codeKey(hexOf(hash));
    if (!rows.get(key)) rows.rows.set(key, code);
  }
  const changes: Change[] = [];
  for (const change of accounts) {
    const account = hashedHex(change.address);
    const value = changeAccount(target, account, change);
    if (value !== "same") changes.push([account, value]);
  }
  if (changes.length === 0) return { root: parentRoot, state: rows };
  const { root, nodes } = updateTrie(accountTrie(rows), inOrder(changes));
  for (const [path, row] of nodes) rows.rows.set(accountNodeKey(path), row);
  return { root, state: rows };
}

/** Returns the account's new value in the trie: undefined if it was deleted, "same" if it has not changed. */
function changeAccount(target: Target, account: string, change: AccountChange): Bytes | undefined | "same" {
  const { rows, keepsPreimages } = target;
  const key = accountKey(account);
  const old = rows.get(key);
  const oldRoot = old ? decodeAccountRow(old).storageRoot : EMPTY_ROOT;
  const storageRoot = changeSlots(target, account, change, oldRoot);
  const { account: next } = change;
  const changed = next && { nonce: next.nonce, balance: next.balance, codeHash: next.codeHash, storageRoot };
  const row = changed && encodeAccountRow(changed);
  if (row === old || (row && old && areEqual(row, old))) return "same";
  rows.rows.set(key, row);
  if (keepsPreimages && !old) rows.rows.set(preimageKey(account), change.address);
  return changed && encodeAccount(changed);
}

function changeSlots(target: Target, account: string, change: AccountChange, oldRoot: Hash): Hash {
  const { rows } = target;
  const changes = slotChanges(target, account, change, oldRoot);
  if (changes.length === 0) return oldRoot;
  const { root, nodes } = updateTrie(slotTrie(rows, account), inOrder(changes));
  for (const [path, row] of nodes) rows.rows.set(slotNodeKey(account, path), row);
  return root;
}

/** Writes the rows of changed slots. Returns the changes of their trie. */
function slotChanges(
  { rows, keepsPreimages }: Target,
  account: string,
  change: AccountChange,
  oldRoot: Hash,
): Change[] {
  const written = new Map<string, AccountChange["storage"][number] | undefined>();
  if ((change.isStorageCleared || !change.account) && !areEqual(oldRoot, EMPTY_ROOT))
    for (const slot of keysOf(slotTrie(rows, account))) written.set(slot, undefined);
  if (change.account) for (const write of change.storage) written.set(hashedHex(write.key), write);
  const changes: Change[] = [];
  for (const [slot, write] of written) {
    const word = write && withoutLeadingZeros(write.value);
    const value = word?.length ? word : undefined;
    const key = slotKey(account, slot);
    const old = rows.get(key);
    if (value === old || (value && old && areEqual(value, old))) continue;
    rows.rows.set(key, value);
    if (keepsPreimages && write && !old) rows.rows.set(preimageKey(slot), write.key);
    changes.push([slot, value && encodeRlp(value)]);
  }
  return changes;
}

const inOrder = (changes: readonly Change[]): readonly Change[] => changes.toSorted((a, b) => (a[0] < b[0] ? -1 : 1));
