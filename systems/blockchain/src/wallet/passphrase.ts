/** Sets and changes the passphrase that encrypts a wallet's secret. */
import { WalletError } from "../wallet-error.ts";
import type { WalletRecord } from "./file/document.ts";
import type { SealedSecret } from "./file/seal.ts";
import type { Keychain } from "./keys/keychain.ts";

export interface PassphraseDependencies {
  readonly keychain: Keychain;
  /** Runs work in the wallet's payment queue, so that no payment runs concurrently. */
  readonly enqueue: (work: () => Promise<void>) => Promise<void>;
  /** Writes the wallet's record with these changes. Resolves once it is on disk. */
  readonly save: (changes: Pick<WalletRecord, "secret"> | undefined) => Promise<void>;
}

export class Passphrase {
  readonly #deps: PassphraseDependencies;

  constructor(deps: PassphraseDependencies) {
    this.#deps = deps;
  }

  async set(passphrase: string): Promise<void> {
    const { keychain, enqueue } = this.#deps;
    if (!keychain.hasSecret)
      throw new WalletError("no-private-keys", "Error: wallet does not contain private keys, nothing to encrypt.");
    if (keychain.encrypted)
      throw new WalletError(
        "already-encrypted",
        "Error: running with an encrypted wallet, but encryptwallet was called.",
      );
    requireNonEmpty(passphrase);
    await enqueue(async () => this.#adopt(await keychain.sealedBy(passphrase)));
  }

  async change(old: string, fresh: string): Promise<void> {
    requireNonEmpty(fresh);
    await this.#deps.enqueue(async () => this.#adopt(await this.#deps.keychain.resealed(old, fresh)));
  }

  lock(): void {
    const { keychain } = this.#deps;
    if (!keychain.encrypted)
      throw new WalletError("not-encrypted", "Error: running with an unencrypted wallet, but walletlock was called.");
    keychain.lock();
  }

  /** The old secret stays in use until the new one is on disk. */
  async #adopt(secret: SealedSecret): Promise<void> {
    await this.#deps.save({ secret });
    this.#deps.keychain.adopt(secret);
    // Another change may have written the record with the old secret meanwhile.
    await this.#deps.save(undefined);
  }
}

function requireNonEmpty(passphrase: string): void {
  if (passphrase === "") throw new WalletError("bad-passphrase", "passphrase cannot be empty");
}
