/**
 * A wallet's stored secret, and the private keys of its accounts while it is unlocked. Locking overwrites the keys in
 * memory with zeros. That is impossible for strings, such as the passphrase and the mnemonic, so these are never kept.
 */
import { MAX_TIMER_MS } from "@coracle/base/async";
import type { HDKey } from "@scure/bip32";
import { WalletError } from "../../wallet-error.ts";
import { associatedDataOf, decodeSecret, encodeSecret, type PlainSecret, type WalletRecord } from "../file/document.ts";
import { defaultCost, type ScryptCost, type SealedSecret, seal, sealAgain, unseal, unsealKey } from "../file/seal.ts";
import type { Purpose } from "../types.ts";
import { type AccountBranch, deriveAccounts, type ExtendedVersions, purposes } from "./account.ts";
import { mnemonicOf, seedOf } from "./mnemonic.ts";

/** The same limit as in Bitcoin Core: about three years. */
const MAX_UNLOCK_SECONDS = 100_000_000;

export interface KeychainOptions {
  readonly network: string;
  readonly coinType: number;
  readonly versions: ExtendedVersions;
  /** In milliseconds. */
  readonly now: () => number;
  readonly cost?: ScryptCost | undefined;
}

/** The secrets that are in memory while the wallet can sign. */
interface UnlockedSecrets {
  readonly secret: Buffer;
  /** The key that encrypts the secret on disk. Undefined without a passphrase. */
  readonly sealKey: Buffer | undefined;
  /** Undefined for a wallet without a mnemonic. */
  readonly accounts: Readonly<Record<Purpose, HDKey>> | undefined;
}

export type KeyRecord = Pick<WalletRecord, "secret" | "fingerprint" | "accounts">;

export class Keychain {
  readonly #options: KeychainOptions;
  #keyRecord: Pick<WalletRecord, "fingerprint" | "accounts">;
  #secret: SealedSecret | PlainSecret | undefined;
  #unlocked: UnlockedSecrets | undefined;
  #unlockedUntilMs = 0;
  #timer: NodeJS.Timeout | undefined;

  private constructor(keyRecord: KeyRecord, options: KeychainOptions) {
    this.#options = options;
    this.#keyRecord = { fingerprint: keyRecord.fingerprint, accounts: keyRecord.accounts };
    this.#secret = keyRecord.secret;
  }

  /** Creates a keychain from the record in the wallet file. It is unlocked at once if there is no passphrase. */
  static async load(keyRecord: KeyRecord, options: KeychainOptions): Promise<Keychain> {
    const keychain = new Keychain(keyRecord, options);
    if (keyRecord.secret?.kind === "plain")
      await keychain.#openWith(Buffer.from(keyRecord.secret.secret, "hex"), undefined);
    return keychain;
  }

  /** Creates a wallet's record, and zeroes `entropy`. With empty entropy it has no mnemonic and no accounts. */
  static async create(
    secret: { readonly entropy: Buffer; readonly extension: string; readonly passphrase: string | undefined },
    options: KeychainOptions,
  ): Promise<KeyRecord> {
    const bytes = encodeSecret(secret.entropy, secret.extension);
    const keyRecord = secret.entropy.length > 0 ? await keyRecordOf(secret, options) : {};
    const stored = await toStoredSecret(
      bytes,
      secret.passphrase,
      associatedDataOf(options.network, keyRecord),
      options.cost,
    );
    for (const buffer of [bytes, secret.entropy]) buffer.fill(0);
    return { ...keyRecord, secret: stored };
  }

  get record(): KeyRecord {
    return { ...this.#keyRecord, secret: this.#secret };
  }

  /** Whether the wallet may have private keys at all. */
  get hasSecret(): boolean {
    return this.#secret !== undefined;
  }

  get encrypted(): boolean {
    return this.#secret !== undefined && this.#secret.kind !== "plain";
  }

  /** Whether the wallet can sign now. */
  get isOpen(): boolean {
    return this.#secret !== undefined && this.#isOpen();
  }

  /** In seconds since 1970; 0 while locked. Undefined if there is no passphrase. */
  get unlockedUntil(): number | undefined {
    if (!this.encrypted) return undefined;
    return this.#isOpen() ? Math.floor(this.#unlockedUntilMs / 1000) : 0;
  }

  async unlock(passphrase: string, seconds: number): Promise<void> {
    if (!(seconds > 0)) throw new WalletError("bad-argument", "the time for which to unlock is a number of seconds");
    const { secret, key } = await unsealKey(this.#requireSealed(), passphrase, this.#associatedData());
    const forMs = Math.min(seconds, MAX_UNLOCK_SECONDS) * 1000;
    await this.#openWith(secret, key);
    this.#unlockedUntilMs = this.#options.now() + forMs;
    this.#scheduleLock(forMs);
  }

  /** Wipes the private keys. Does nothing without a passphrase, since the wallet could then never be unlocked. */
  lock(): void {
    clearTimeout(this.#timer);
    if (!this.encrypted) return;
    this.#unlockedUntilMs = 0;
    this.#wipe();
  }

  /** Encrypts the secret with a passphrase. Call `adopt` with the result once it is on disk. */
  async sealedBy(passphrase: string): Promise<SealedSecret> {
    return seal(this.#requireUnlocked().secret, passphrase, this.#associatedData(), this.#options.cost ?? defaultCost);
  }

  /** As `sealedBy`, but decrypts the secret with the old passphrase. */
  async resealed(old: string, fresh: string): Promise<SealedSecret> {
    const secret = await unseal(this.#requireSealed(), old, this.#associatedData());
    const sealed = await seal(secret, fresh, this.#associatedData(), this.#options.cost ?? defaultCost);
    secret.fill(0);
    return sealed;
  }

  /** Uses an encrypted secret that is now on disk, and locks the wallet. */
  adopt(sealed: SealedSecret): void {
    this.#secret = sealed;
    this.lock();
  }

  mnemonic(): string {
    const { entropy } = decodeSecret(this.#requireUnlocked().secret);
    if (entropy.length === 0) throw new WalletError("not-found", "This wallet has no words, only imported keys.");
    return mnemonicOf(entropy);
  }

  /**
   * The public keys of all accounts that the mnemonic derives. The wallet's record may lack some: they are added when
   * they are needed. Throws `locked`.
   */
  accounts(): Readonly<Record<Purpose, string>> | undefined {
    const { accounts } = this.#requireUnlocked();
    return accounts && publicKeysOf(accounts);
  }

  /** Replaces the account keys in the record, after an account was added or removed again. */
  adoptAccounts(accounts: NonNullable<WalletRecord["accounts"]>): void {
    this.#keyRecord = { ...this.#keyRecord, accounts };
  }

  /**
   * The secret with further descriptors that have private keys, or without those whose value is undefined. Call
   * `adoptImported` with the result. Throws `locked`.
   */
  withImported(descriptors: Readonly<Record<string, string | undefined>>): ImportedSecret {
    const { secret, sealKey } = this.#requireUnlocked();
    const { entropy, extension, imported } = decodeSecret(secret);
    const all = Object.entries({ ...imported, ...descriptors });
    const kept = all.filter((one): one is [string, string] => one[1] !== undefined);
    const bytes = encodeSecret(entropy, extension, Object.fromEntries(kept));
    if (this.#secret?.kind !== "scrypt-aes-256-gcm" || !sealKey)
      return { bytes, stored: { kind: "plain", secret: bytes.toString("hex") } };
    return { bytes, stored: sealAgain(bytes, this.#secret, sealKey, this.#associatedData()) };
  }

  adoptImported({ bytes, stored }: ImportedSecret): void {
    this.#secret = stored;
    if (!this.#unlocked) return void bytes.fill(0);
    this.#unlocked.secret.fill(0);
    this.#unlocked = { ...this.#unlocked, secret: bytes };
  }

  /** An imported descriptor with its private keys. Throws `locked`. */
  imported(descriptor: string): string | undefined {
    return decodeSecret(this.#requireUnlocked().secret).imported[descriptor];
  }

  /**
   * Locks the wallet and throws `bad-file` if one of its imported descriptors is not in its secret. Somebody then put
   * it into the file, perhaps to receive the wallet's payments and change.
   */
  requireImported(descriptors: readonly string[]): void {
    const { imported } = decodeSecret(this.#requireUnlocked().secret);
    const unknownDescriptor = descriptors.find((text) => !Object.hasOwn(imported, text));
    if (unknownDescriptor === undefined) return;
    this.lock();
    throw new WalletError(
      "bad-file",
      `The wallet's secret has no keys for ${unknownDescriptor}: the file was altered. Restore the wallet from a backup.`,
    );
  }

  /** An account with its private key, as text. Throws `locked`. */
  extendedPrivateKey(purpose: Purpose): string {
    return this.#requireUnlocked().accounts![purpose].privateExtendedKey;
  }

  /** Calls `use` with a private key of an account, then overwrites that key with zeros. Throws `locked`. */
  withKey<T>({ purpose, branch }: AccountBranch, index: number, use: (privateKey: Buffer) => T): T {
    const parent = this.#requireUnlocked().accounts![purpose].deriveChild(branch);
    const leaf = parent.deriveChild(index);
    const privateKey = Buffer.from(leaf.privateKey!);
    try {
      return use(privateKey);
    } finally {
      privateKey.fill(0);
      leaf.wipePrivateData();
      parent.wipePrivateData();
    }
  }

  /** Throws `locked` if the wallet can't sign now. */
  requireOpen(): void {
    this.#requireUnlocked();
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#wipe();
  }

  #requireUnlocked(): UnlockedSecrets {
    if (!this.#secret) throw new WalletError("no-private-keys", "Error: Private keys are disabled for this wallet");
    if (!this.#unlocked || !this.#isOpen())
      throw new WalletError("locked", "Error: Please enter the wallet passphrase with walletpassphrase first.");
    return this.#unlocked;
  }

  /** Checks the clock, since the lock timer is late if the process was suspended past its deadline. */
  #isOpen(): boolean {
    return this.#unlocked !== undefined && (!this.encrypted || this.#options.now() < this.#unlockedUntilMs);
  }

  #requireSealed(): SealedSecret {
    if (this.#secret?.kind === "scrypt-aes-256-gcm") return this.#secret;
    throw new WalletError("not-encrypted", "The wallet has no passphrase; give it one with encryptwallet.");
  }

  #associatedData(): string {
    return associatedDataOf(this.#options.network, this.#keyRecord);
  }

  async #openWith(secret: Buffer, sealKey: Buffer | undefined): Promise<void> {
    const { entropy, extension } = decodeSecret(secret);
    const derived = entropy.length > 0 ? await derive(entropy, extension, this.#options) : undefined;
    if (
      derived?.fingerprint.toString("hex") !== this.#keyRecord.fingerprint ||
      !this.#matchesAccounts(derived?.accounts)
    )
      throw new WalletError(
        "bad-file",
        "The wallet's secret does not belong to its public keys: the file was altered.",
      );
    this.#wipe();
    this.#unlocked = { secret, sealKey, accounts: derived?.accounts };
  }

  #matchesAccounts(accounts: UnlockedSecrets["accounts"]): boolean {
    const known = Object.entries(this.#keyRecord.accounts ?? {});
    return known.every(([purpose, key]) => accounts?.[Number(purpose) as Purpose].publicExtendedKey === key);
  }

  #scheduleLock(forMs: number): void {
    clearTimeout(this.#timer);
    const onTimeout = (): void => (forMs > MAX_TIMER_MS ? this.#scheduleLock(forMs - MAX_TIMER_MS) : this.lock());
    this.#timer = setTimeout(onTimeout, Math.min(forMs, MAX_TIMER_MS)).unref();
  }

  #wipe(): void {
    this.#unlocked?.secret.fill(0);
    this.#unlocked?.sealKey?.fill(0);
    if (this.#unlocked?.accounts) for (const purpose of purposes) this.#unlocked.accounts[purpose].wipePrivateData();
    this.#unlocked = undefined;
  }
}

/** A secret with newly imported keys, as it is in memory and on disk. */
export interface ImportedSecret {
  readonly bytes: Buffer;
  readonly stored: SealedSecret | PlainSecret;
}

async function derive(entropy: Buffer, extension: string, { coinType, versions }: KeychainOptions) {
  const seed = await seedOf(entropy, extension);
  const derived = deriveAccounts(seed, coinType, versions);
  seed.fill(0);
  return derived;
}

async function keyRecordOf(secret: { readonly entropy: Buffer; readonly extension: string }, options: KeychainOptions) {
  const { fingerprint, accounts } = await derive(secret.entropy, secret.extension, options);
  const known = publicKeysOf(accounts);
  for (const purpose of purposes) accounts[purpose].wipePrivateData();
  return { fingerprint: fingerprint.toString("hex"), accounts: known };
}

const publicKeysOf = (accounts: Readonly<Record<Purpose, HDKey>>): Record<Purpose, string> => ({
  44: accounts[44].publicExtendedKey,
  49: accounts[49].publicExtendedKey,
  84: accounts[84].publicExtendedKey,
  86: accounts[86].publicExtendedKey,
});

async function toStoredSecret(
  secret: Buffer,
  passphrase: string | undefined,
  associatedData: string,
  cost?: ScryptCost,
) {
  if (passphrase === undefined) return { kind: "plain", secret: secret.toString("hex") } as const;
  return seal(secret, passphrase, associatedData, cost ?? defaultCost);
}
