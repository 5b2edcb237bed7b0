/**
 * The scripts of wallets that are not loaded. A pruned node needs them: it keeps the transactions of these wallets too,
 * so that they can be loaded again.
 */
import type { WalletRecord } from "../file/document.ts";
import type { WalletChain } from "../ports.ts";
import type { KeyRing } from "./ring.ts";

export class UnloadedRings {
  readonly #rings = new Map<string, KeyRing>();
  readonly #create: (record: WalletRecord) => KeyRing;
  readonly #chain: Pick<WalletChain, "isUsed">;

  constructor(create: (record: WalletRecord) => KeyRing, chain: Pick<WalletChain, "isUsed">) {
    this.#create = create;
    this.#chain = chain;
  }

  owns(record: WalletRecord, script: Buffer): boolean {
    const ring = this.#rings.get(record.name) ?? this.#read(record);
    const owned = ring.ownerOf(script);
    if (owned) ring.markUsed(owned);
    return owned !== undefined;
  }

  /** The wallet is loaded, or was changed. */
  forget(name: string): void {
    this.#rings.delete(name);
  }

  /** The wallet may have been paid since it was unloaded, which adds scripts. */
  #read(record: WalletRecord): KeyRing {
    const ring = this.#create(record);
    for (const { scripts } of ring.branches)
      for (const owned of scripts) if (this.#chain.isUsed(owned.script)) ring.markUsed(owned);
    this.#rings.set(record.name, ring);
    return ring;
  }
}
