/**
 * Ethereum's state as key-value rows: accounts, slots, code, and the nodes of their tries. Keys are strings, so that
 * they can be used in a Map: a letter for the type, then hashes and trie paths in hexadecimal digits.
 */

import { toText } from "../bytes/text.ts";
import { keccakHex } from "../crypto/keccak.ts";
import type { Bytes } from "../types.ts";

export type RowKey = string;
/** New rows by key. Undefined removes a row. */
export type Rows = ReadonlyMap<RowKey, Bytes | undefined>;

/** The rows of one state. */
export interface RowReader {
  get(key: RowKey): Bytes | undefined;
  /** If the rows are in a file: reports that it is damaged, and returns the error to throw. */
  readonly damaged?: ((problem: string) => Error) | undefined;
}

export const hexOf = (bytes: Bytes): string => toText(bytes, "hex");
/** Tries and rows use the hashes of addresses and slots. */
export const hashedHex = keccakHex;

/** The first letters of keys. They are stored. */
export const ACCOUNT_PREFIX = "a";
export const SLOT_PREFIX = "s";
export const ACCOUNT_NODE_PREFIX = "n";
export const SLOT_NODE_PREFIX = "t";
const CODE_PREFIX = "c";
const PREIMAGE_PREFIX = "p";

export const accountKey = (account: string): RowKey => ACCOUNT_PREFIX + account;
export const slotKey = (account: string, slot: string): RowKey => SLOT_PREFIX + account + slot;
export const codeKey = (hash: string): RowKey => CODE_PREFIX + hash;
/** The key of the address or slot that has this hash. */
export const preimageKey = (hash: string): RowKey => PREIMAGE_PREFIX + hash;
/** Code and preimages are identified by their hashes, so they are correct in every state and are never removed. */
export const isPermanent = (key: RowKey): boolean => key.startsWith(CODE_PREFIX) || key.startsWith(PREIMAGE_PREFIX);
/** The key of a node in the account trie. */
export const accountNodeKey = (path: string): RowKey => ACCOUNT_NODE_PREFIX + path;
/** The key of a node in the trie of an account's slots. */
export const slotNodeKey = (account: string, path: string): RowKey => SLOT_NODE_PREFIX + account + path;

/** A state with further changes on top. They are not written to the state below. */
export class Overlay implements RowReader {
  readonly rows: Map<RowKey, Bytes | undefined>;
  readonly below: RowReader;

  constructor(below: RowReader, rows = new Map<RowKey, Bytes | undefined>()) {
    this.below = below;
    this.rows = rows;
  }

  get(key: RowKey): Bytes | undefined {
    const row = this.rows.get(key);
    return row || this.rows.has(key) ? row : this.below.get(key);
  }
}
