/** The content of the wallet file. It has no amounts and no history, since both can be derived from the chain. */
import type { Purpose } from "../types.ts";
import type { SealedSecret } from "./seal.ts";

/** An unencrypted secret, which only the file's mode protects. */
export interface PlainSecret {
  readonly kind: "plain";
  /** The result of `encodeSecret`, in hexadecimal. */
  readonly secret: string;
}

/** An unconfirmed transaction of ours, or an unconfirmed parent of one. Saved, since every mempool may drop it. */
export interface StoredTransaction {
  readonly hex: string;
  /** When it was first seen, in seconds since 1970. */
  readonly received: number;
  readonly abandoned: boolean;
}

export interface StoredNote {
  readonly txid: string;
  readonly comment?: string | undefined;
  readonly replaces?: string | undefined;
  readonly replacedBy?: string | undefined;
}

/** A descriptor that the user imported. */
export interface StoredDescriptor {
  /** Without private keys and without its checksum. */
  readonly descriptor: string;
  /** The first index, the first that is not watched, and the first that was neither handed out nor paid. */
  readonly start: number;
  readonly end: number;
  readonly next: number;
  readonly active: boolean;
  readonly internal: boolean;
  /** Seconds since 1970, as the user gave them. */
  readonly timestamp: number;
  /** The height from which the chain is searched for its scripts. */
  readonly birthday: number;
  /** Only for hardened derivation: the public descriptor of each index from `start` on, for use while locked. */
  readonly derived?: readonly string[] | undefined;
}

/** For each account, the next unused index of its receive branch and of its change branch. */
export type NextIndexes = Partial<Readonly<Record<Purpose, readonly [receive: number, change: number]>>>;

export interface WalletRecord {
  readonly name: string;
  /** Whether the wallet is loaded when the node starts. */
  readonly loaded: boolean;
  readonly birthday: number;
  /** Undefined for a watch-only wallet. */
  readonly secret?: SealedSecret | PlainSecret | undefined;
  /** The master key's fingerprint, in hexadecimal. Undefined, like `accounts`, without a mnemonic. */
  readonly fingerprint?: string | undefined;
  /** The extended public keys of the accounts. */
  readonly accounts?: Partial<Readonly<Record<Purpose, string>>> | undefined;
  /** How many addresses of each account were handed out. */
  readonly next: NextIndexes;
  readonly descriptors?: readonly StoredDescriptor[] | undefined;
  /** Bitcoin Core's `avoid_reuse`: coin selection skips addresses that were already spent from. */
  readonly avoidReuse?: boolean | undefined;
  readonly labels: Readonly<Record<string, string>>;
  /** Coins that must not be spent, as `txid:vout`. */
  readonly lockedCoins: readonly string[];
  readonly unconfirmed: readonly StoredTransaction[];
  readonly notes: readonly StoredNote[];
}

export interface WalletDocument {
  /** The network to which the wallets' addresses belong. */
  readonly network: string;
  readonly wallets: readonly WalletRecord[];
}

/**
 * The data that the encrypted secret of a wallet is bound to. Accounts that were added later and imported descriptors
 * are not part of it: the keychain compares them with the secret.
 */
export const associatedDataOf = (
  network: string,
  { fingerprint, accounts }: Pick<WalletRecord, "fingerprint" | "accounts">,
) => JSON.stringify([network, fingerprint, accounts?.["84"], accounts?.["86"]]);

export interface Secret {
  /** The mnemonic's entropy. Empty for a wallet without a mnemonic. */
  readonly entropy: Buffer;
  /** BIP 39's optional passphrase, which extends the mnemonic. */
  readonly extension: string;
  /** The imported descriptors with their private keys, by their public form. */
  readonly imported: Readonly<Record<string, string>>;
}

/** The length of the entropy is the first byte of a secret without imported keys, and is never this high. */
const WITH_IMPORTED = 0xff;

/**
 * Encodes the secret: the length of the entropy, the entropy, then the extension. If there are imported keys, it is the
 * byte `WITH_IMPORTED` followed by JSON instead.
 */
export function encodeSecret(entropy: Uint8Array, extension: string, imported: Secret["imported"] = {}): Buffer {
  if (Object.keys(imported).length === 0)
    return Buffer.concat([Buffer.of(entropy.length), entropy, Buffer.from(extension)]);
  const text = JSON.stringify({ entropy: Buffer.from(entropy).toString("hex"), extension, imported });
  return Buffer.concat([Buffer.of(WITH_IMPORTED), Buffer.from(text)]);
}

/** The caller must overwrite `bytes` and `entropy` with zeros after use. */
export function decodeSecret(bytes: Buffer): Secret {
  const length = bytes[0] ?? 0;
  if (length !== WITH_IMPORTED)
    return { entropy: bytes.subarray(1, 1 + length), extension: bytes.subarray(1 + length).toString(), imported: {} };
  const { entropy, ...others } = JSON.parse(bytes.toString("utf8", 1)) as Omit<Secret, "entropy"> & { entropy: string };
  return { entropy: Buffer.from(entropy, "hex"), ...others };
}
