/** The RLP encodings of accounts: Ethereum's for the trie, and a shorter one for the database's rows. */
import { areEqual, EMPTY } from "../bytes/bytes.ts";
import { toInteger } from "../bytes/integers.ts";
import { EMPTY_CODE_HASH } from "../crypto/keccak.ts";
import { decodeRlp } from "../rlp/decode.ts";
import { encodeRlp } from "../rlp/encode.ts";
import { EMPTY_ROOT } from "../trie/node.ts";
import type { Account, Bytes, Hash } from "../types.ts";

export interface StoredAccount extends Account {
  readonly storageRoot: Hash;
}

/** Encodes an account as the trie contains it. */
export const encodeAccount = ({ nonce, balance, storageRoot, codeHash }: StoredAccount): Bytes =>
  encodeRlp([nonce, balance, storageRoot, codeHash]);

/** Encodes an account for its row. Leaves out the hashes of empty code and empty storage, which most accounts have. */
export const encodeAccountRow = ({ nonce, balance, storageRoot, codeHash }: StoredAccount): Bytes =>
  encodeRlp([nonce, balance, emptyIfDefault(storageRoot, EMPTY_ROOT), emptyIfDefault(codeHash, EMPTY_CODE_HASH)]);

const emptyIfDefault = (hash: Hash, usual: Hash): Bytes => (areEqual(hash, usual) ? EMPTY : hash);

export function decodeAccountRow(row: Bytes): StoredAccount {
  const [nonce, balance, storageRoot, codeHash] = decodeRlp(row) as [Bytes, Bytes, Bytes, Bytes];
  return {
    nonce: toInteger(nonce),
    balance: toInteger(balance),
    storageRoot: storageRoot.length ? storageRoot : EMPTY_ROOT,
    codeHash: codeHash.length ? codeHash : EMPTY_CODE_HASH,
  };
}
