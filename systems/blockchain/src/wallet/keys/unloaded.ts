/**
 * The scripts of wallets that are not loaded. A pruned node needs them: it keeps the transactions of these wallets too,
 * so that they can be loaded again.
 */
import type { WalletRecord } from "../file/document.ts";
import type { WalletChain } from "../ports.ts";
import type { KeyPool } from "./key-pool.ts";

export class UnloadedKeyPools {
  readonly #keyPools = new Map<string, KeyPool>();
  readonly #create: (record: WalletRecord) => KeyPool;
  readonly #chain: Pick<WalletChain, "isUsed">;

  constructor(create: (record: WalletRecord) => KeyPool, chain: Pick<WalletChain, "isUsed">) {
    this.#create = create;
    this.#chain = chain;
  }

  owns(record: WalletRecord, script: Buffer): boolean {
    const keyPool = this.#keyPools.get(record.name) ?? this.#load(record);
    const owned = keyPool.ownerOf(script);
    if (owned) keyPool.markUsed(owned);
    return owned !== undefined;
  }

  /** Drops a wallet's cached key pool. Call this when the wallet is loaded or changed. */
  forget(name: string): void {
    this.#keyPools.delete(name);
  }

  /** The wallet may have been paid since it was unloaded, which adds scripts. */
  #load(record: WalletRecord): KeyPool {
    const keyPool = this.#create(record);
    for (const { scripts } of keyPool.branches)
      for (const owned of scripts) if (this.#chain.isUsed(owned.script)) keyPool.markUsed(owned);
    this.#keyPools.set(record.name, keyPool);
    return keyPool;
  }
}
