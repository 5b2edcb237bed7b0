/** Builds the record that the wallet file stores for one wallet. */
import type { AddressBook } from "./address-book.ts";
import type { CoinLocks } from "./coin-locks.ts";
import type { WalletRecord } from "./file/document.ts";
import { nextIndexes, storedBranches } from "./keys/branches.ts";
import type { KeyPool } from "./keys/key-pool.ts";
import type { Keychain } from "./keys/keychain.ts";
import { outpointText, storedNote, toStoredTransaction } from "./stored.ts";
import { type TxStoreSync, unconfirmedRecordsOf } from "./tx-store-sync.ts";

export interface RecordSources {
  /** As it was loaded. */
  readonly record: WalletRecord;
  readonly keychain: Keychain;
  readonly keyPool: KeyPool;
  readonly txStoreSync: TxStoreSync;
  readonly book: AddressBook;
  readonly locks: CoinLocks;
  readonly avoidReuse: boolean;
}

export function recordOf({
  record,
  keychain,
  keyPool,
  txStoreSync,
  book,
  locks,
  avoidReuse,
}: RecordSources): WalletRecord {
  const { txStore, ready } = txStoreSync;
  const descriptors = storedBranches(keyPool.branches);
  return {
    ...keychain.record,
    name: record.name,
    loaded: record.loaded,
    birthday: keyPool.branches.find(({ account }) => account)?.birthday ?? record.birthday,
    next: nextIndexes(keyPool.branches),
    ...(descriptors.length > 0 && { descriptors }),
    ...(avoidReuse && { avoidReuse: true }),
    labels: book.labels(),
    lockedCoins: [...locks.persistent].map(outpointText),
    // The transaction store is empty until the first scan is complete. Until then, keep what the file remembers.
    unconfirmed: ready ? unconfirmedRecordsOf(txStore).map(toStoredTransaction) : record.unconfirmed,
    notes: ready ? [...txStoreSync.notes()].map(storedNote) : record.notes,
  };
}
