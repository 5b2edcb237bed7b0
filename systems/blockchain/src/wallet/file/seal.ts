/**
 * Encrypts a wallet's secret with a passphrase: scrypt derives the key, and AES-256-GCM encrypts and authenticates.
 *
 * The wallet's public keys are readable without the passphrase, but they are authenticated too. So if somebody replaces
 * them, to make the wallet hand out addresses of their own, the secret can't be decrypted.
 */
import { createCipheriv, createDecipheriv, randomBytes, scrypt } from "node:crypto";
import { WalletError } from "../../wallet-error.ts";

export interface SealedSecret {
  readonly kind: "scrypt-aes-256-gcm";
  /** The cost of scrypt: it uses 128 * n * r bytes of memory, p times. */
  readonly n: number;
  readonly r: number;
  readonly p: number;
  /** This and the following fields are hexadecimal. */
  readonly salt: string;
  readonly nonce: string;
  readonly ciphertext: string;
  readonly tag: string;
}

export interface ScryptCost {
  readonly n: number;
  readonly r: number;
  readonly p: number;
}

/**
 * 32 MB three times, one of the settings that OWASP considers equivalent. It makes guessing expensive and still fits
 * into a small pod.
 */
export const defaultCost: ScryptCost = { n: 2 ** 15, r: 8, p: 3 };
/** The highest cost that a file may demand. With more, an altered file could block the node for hours. */
const MAX_MEMORY = 256 * 1024 * 1024;
const MAX_PASSES = 16;
const MAX_PASSPHRASE_LENGTH = 1_024;

export async function seal(
  secret: Uint8Array,
  passphrase: string,
  associatedData: string,
  cost: ScryptCost = defaultCost,
): Promise<SealedSecret> {
  const salt = randomBytes(16);
  const key = await keyOf(passphrase, salt, cost);
  const sealed = sealAgain(
    secret,
    { kind: "scrypt-aes-256-gcm", ...cost, salt: salt.toString("hex") },
    key,
    associatedData,
  );
  key.fill(0);
  return sealed;
}

/** Seals another secret with the key of an earlier one, which `unsealKey` returned. */
export function sealAgain(
  secret: Uint8Array,
  { kind, n, r, p, salt }: Pick<SealedSecret, "kind" | "n" | "r" | "p" | "salt">,
  key: Uint8Array,
  associatedData: string,
): SealedSecret {
  // Each secret needs a nonce of its own: two with the same key and nonce would reveal each other.
  const nonce = randomBytes(12);
  const cipher = createCipheriv("aes-256-gcm", key, nonce).setAAD(Buffer.from(associatedData));
  const ciphertext = Buffer.concat([cipher.update(secret), cipher.final()]).toString("hex");
  return { kind, n, r, p, salt, nonce: nonce.toString("hex"), ciphertext, tag: cipher.getAuthTag().toString("hex") };
}

/** Rejects with `bad-passphrase` if the passphrase is wrong or the file was altered. These can't be told apart. */
export async function unseal(sealed: SealedSecret, passphrase: string, associatedData: string): Promise<Buffer> {
  const { secret, key } = await unsealKey(sealed, passphrase, associatedData);
  key.fill(0);
  return secret;
}

/** As `unseal`, but returns the key too, for `sealAgain`. The caller must overwrite both with zeros after use. */
export async function unsealKey(
  sealed: SealedSecret,
  passphrase: string,
  associatedData: string,
): Promise<{ readonly secret: Buffer; readonly key: Buffer }> {
  const key = await keyOf(passphrase, Buffer.from(sealed.salt, "hex"), sealed);
  const decipher = createDecipheriv("aes-256-gcm", key, Buffer.from(sealed.nonce, "hex"), { authTagLength: 16 });
  decipher.setAAD(Buffer.from(associatedData)).setAuthTag(Buffer.from(sealed.tag, "hex"));
  try {
    const plaintext = decipher.update(Buffer.from(sealed.ciphertext, "hex"));
    decipher.final();
    // `final` only checks the tag. GCM is a stream cipher, so `update` has already returned everything.
    return { secret: plaintext, key };
  } catch {
    key.fill(0);
    throw new WalletError("bad-passphrase", "Error: The wallet passphrase entered was incorrect.");
  }
}

export const isAffordable = ({ n, r, p }: ScryptCost): boolean =>
  [n, r, p].every((value) => Number.isSafeInteger(value) && value > 0) &&
  (n & (n - 1)) === 0 &&
  n > 1 &&
  128 * n * r <= MAX_MEMORY &&
  p <= MAX_PASSES;

function keyOf(passphrase: string, salt: Buffer, { n, r, p }: ScryptCost): Promise<Buffer> {
  if (passphrase.length > MAX_PASSPHRASE_LENGTH)
    throw new WalletError("bad-passphrase", `a passphrase has at most ${MAX_PASSPHRASE_LENGTH} characters`);
  const options = { N: n, r, p, maxmem: 2 * MAX_MEMORY };
  // Normalise the passphrase, because another keyboard may produce other code points for the same characters.
  const bytes = Buffer.from(passphrase.normalize("NFKC"));
  return new Promise((resolve, reject) => {
    scrypt(bytes, salt, 32, options, (error, key) => {
      bytes.fill(0);
      if (error) reject(error);
      else resolve(key);
    });
  });
}
