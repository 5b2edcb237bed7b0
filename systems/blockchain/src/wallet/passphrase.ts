/** Sets and changes the passphrase that encrypts a wallet's secret. */
import { WalletError } from "../wallet-error.ts";
import type { WalletRecord } from "./file/document.ts";
import type { Sealed } from "./file/seal.ts";
import type { Keychain } from "./keys/keychain.ts";

export interface PassphraseParts {
  readonly keychain: Keychain;
  /** Runs work while the wallet pays nobody. */
  readonly inTurn: (work: () => Promise<void>) => Promise<void>;
  /** Writes the wallet's record with these changes. Resolves once it is on disk. */
  readonly save: (changes: Pick<WalletRecord, "secret"> | undefined) => Promise<void>;
}

export class Passphrase {
  readonly #parts: PassphraseParts;

  constructor(parts: PassphraseParts) {
    this.#parts = parts;
  }

  async set(passphrase: string): Promise<void> {
    const { keychain, inTurn } = this.#parts;
    if (!keychain.hasSecret)
      throw new WalletError("no-private-keys", "Error: wallet does not contain private keys, nothing to encrypt.");
    if (keychain.encrypted)
      throw new WalletError(
        "already-encrypted",
        "Error: running with an encrypted wallet, but encryptwallet was called.",
      );
    required(passphrase);
    await inTurn(async () => this.#adopt(await keychain.sealedBy(passphrase)));
  }

  async change(old: string, fresh: string): Promise<void> {
    required(fresh);
    await this.#parts.inTurn(async () => this.#adopt(await this.#parts.keychain.resealed(old, fresh)));
  }

  lock(): void {
    const { keychain } = this.#parts;
    if (!keychain.encrypted)
      throw new WalletError("not-encrypted", "Error: running with an unencrypted wallet, but walletlock was called.");
    keychain.lock();
  }

  /** The old secret stays in use until the new one is on disk. */
  async #adopt(secret: Sealed): Promise<void> {
    await this.#parts.save({ secret });
    this.#parts.keychain.adopt(secret);
    // Another change may have written the record with the old secret meanwhile.
    await this.#parts.save(undefined);
  }
}

function required(passphrase: string): void {
  if (passphrase === "") throw new WalletError("bad-passphrase", "passphrase cannot be empty");
}
