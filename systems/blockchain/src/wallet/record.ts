/** Builds the record that the wallet file stores for one wallet. */
import type { AddressBook } from "./address-book.ts";
import type { CoinLocks } from "./coin-locks.ts";
import type { WalletRecord } from "./file/document.ts";
import { type Follower, notesOf, rememberedOf } from "./follow.ts";
import { nextIndexes, storedBranches } from "./keys/branches.ts";
import type { Keychain } from "./keys/keychain.ts";
import type { KeyRing } from "./keys/ring.ts";
import { outpointText, stored, storedNote } from "./stored.ts";

export interface RecordedParts {
  /** As it was loaded. */
  readonly record: WalletRecord;
  readonly keychain: Keychain;
  readonly ring: KeyRing;
  readonly follower: Follower;
  readonly book: AddressBook;
  readonly locks: CoinLocks;
  readonly avoidReuse: boolean;
}

export function recordOf({ record, keychain, ring, follower, book, locks, avoidReuse }: RecordedParts): WalletRecord {
  const { ledger, ready } = follower;
  const descriptors = storedBranches(ring.branches);
  return {
    ...keychain.record,
    name: record.name,
    loaded: record.loaded,
    birthday: ring.branches.find(({ account }) => account)?.birthday ?? record.birthday,
    next: nextIndexes(ring.branches),
    ...(descriptors.length > 0 && { descriptors }),
    ...(avoidReuse && { avoidReuse: true }),
    labels: book.labels(),
    lockedCoins: [...locks.lasting].map(outpointText),
    // The ledger is empty until the first scan is complete. Until then, keep what the file remembers.
    unconfirmed: ready ? rememberedOf(ledger).map(stored) : record.unconfirmed,
    notes: ready ? [...notesOf(ledger)].map(storedNote) : record.notes,
  };
}
