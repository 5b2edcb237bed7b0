/** Read access to a state, for the machine and JSON-RPC. */
import { areEqual, EMPTY } from "../bytes/bytes.ts";
import { EMPTY_CODE_HASH } from "../crypto/keccak.ts";
import { EMPTY_ROOT } from "../trie/node.ts";
import { prove } from "../trie/read.ts";
import type { Account, Address, Bytes, Hash, StateReader } from "../types.ts";
import { decodeAccountRow } from "./account.ts";
import { accountKey, codeKey, hashedHex, hexOf, type RowReader, slotKey } from "./rows.ts";
import { accountTrie, requireRow, slotTrie } from "./tries.ts";

export function readerOf(rows: RowReader): StateReader {
  return {
    account(address) {
      const row = rows.get(accountKey(hashedHex(address)));
      return row && decodeAccountRow(row);
    },
    storage: (address, key) => rows.get(slotKey(hashedHex(address), hashedHex(key))),
    hasStorage(address) {
      const row = rows.get(accountKey(hashedHex(address)));
      return row !== undefined && !areEqual(decodeAccountRow(row).storageRoot, EMPTY_ROOT);
    },
    code: (codeHash) => {
      const hash = hexOf(codeHash);
      return hash === NO_CODE ? EMPTY : requireRow(rows, codeKey(hash));
    },
  };
}

const NO_CODE = hexOf(EMPTY_CODE_HASH);

/**
 * A proof as in EIP-1186. It consists of the trie's nodes from the root on. It can also prove that an entry does not
 * exist.
 */
export interface AccountProof {
  readonly account: Account | undefined;
  readonly storageRoot: Hash;
  readonly accountProof: readonly Bytes[];
  readonly storageProof: readonly { readonly key: Hash; readonly value: Bytes; readonly proof: readonly Bytes[] }[];
}

export function proveAccount(rows: RowReader, address: Address, keys: readonly Hash[]): AccountProof {
  const hashed = hashedHex(address);
  const row = rows.get(accountKey(hashed));
  const account = row && decodeAccountRow(row);
  return {
    account,
    storageRoot: account?.storageRoot ?? EMPTY_ROOT,
    accountProof: prove(accountTrie(rows), hashed),
    storageProof: keys.map((key) => {
      const slot = hashedHex(key);
      return { key, value: rows.get(slotKey(hashed, slot)) ?? EMPTY, proof: prove(slotTrie(rows, hashed), slot) };
    }),
  };
}
