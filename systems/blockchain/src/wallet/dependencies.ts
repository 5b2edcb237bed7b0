import type { WalletConfig } from "./config.ts";
import type { NextIndexes, WalletRecord } from "./file/document.ts";
import type { KeyPool } from "./keys/key-pool.ts";
import type { Keychain } from "./keys/keychain.ts";
import type { WalletEvent } from "./types.ts";

/** What a wallet is constructed from: its record and keys, and callbacks for saving and for events. */
export interface WalletDependencies {
  readonly config: WalletConfig;
  readonly record: WalletRecord;
  readonly keychain: Keychain;
  readonly keyPool: KeyPool;
  /** Resolves once the record is on disk. */
  readonly save: (record: WalletRecord) => Promise<void>;
  readonly backup: (record: WalletRecord, path: string) => Promise<void>;
  /** The indexes of the record that was last given to `save`. */
  readonly savedIndexes: () => NextIndexes;
  readonly onEvent: (event: WalletEvent) => void;
}
