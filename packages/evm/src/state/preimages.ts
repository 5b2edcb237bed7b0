/**
 * Hash preimages. The state knows accounts and slots only by the hashes of their addresses and keys. A store that also
 * keeps the preimages (changes.ts) can list its accounts.
 *
 * @format mezo and mojave: The rows `p` of the development chain, `evm node --dev`
 * The addresses and slots whose hashes are the state's keys.
 * @since 0.1.0: the rows. Older releases ignore them. Once an older release has added accounts or slots, the chain
 * can't be dumped.
 */
import { EMPTY } from "../bytes/bytes.ts";
import { EvmError } from "../errors.ts";
import { keysOf } from "../trie/read.ts";
import type { Account, Address, Bytes, Hash } from "../types.ts";
import { decodeAccountRow } from "./account.ts";
import { accountKey, codeKey, hexOf, preimageKey, type RowReader, slotKey } from "./rows.ts";
import { accountTrie, requireRow, slotTrie } from "./tries.ts";

export interface ListedAccount extends Account {
  readonly address: Address;
  readonly code: Bytes;
  /** Values have no leading zeros. */
  readonly storage: Iterable<readonly [key: Hash, value: Bytes]>;
}

/** Throws `unsupported` at an account or slot that was stored without its preimage. */
export function* accountsOf(rows: RowReader): Generator<ListedAccount> {
  for (const hash of keysOf(accountTrie(rows))) {
    const account = decodeAccountRow(requireRow(rows, accountKey(hash)));
    const code = rows.get(codeKey(hexOf(account.codeHash))) ?? EMPTY;
    yield { ...account, address: preimageOf(rows, hash), code, storage: slotsOf(rows, hash) };
  }
}

function* slotsOf(rows: RowReader, account: string): Generator<readonly [Hash, Bytes]> {
  for (const slot of keysOf(slotTrie(rows, account)))
    yield [preimageOf(rows, slot), requireRow(rows, slotKey(account, slot))];
}

function preimageOf(rows: RowReader, hash: string): Bytes {
  const preimage = rows.get(preimageKey(hash));
  if (preimage) return preimage;
  throw new EvmError(
    "unsupported",
    "This chain's accounts can't be listed: it began without keeping their addresses. To keep the chain, copy its folder.",
  );
}
