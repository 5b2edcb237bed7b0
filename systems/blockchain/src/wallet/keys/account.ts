/**
 * The accounts of a wallet, one for each type of address: m/44'/coin'/0' (BIP 44), m/49'/coin'/0' (BIP 49),
 * m/84'/coin'/0' (BIP 84) and m/86'/coin'/0' (BIP 86).
 */
import { HARDENED_OFFSET, HDKey } from "@scure/bip32";
import type { AddressType, Purpose } from "../types.ts";

export const purposes: readonly Purpose[] = [44, 49, 84, 86];
/**
 * Every wallet with a mnemonic has these accounts. The others are added once somebody asks for an address of their
 * type.
 */
export const defaultPurposes: readonly Purpose[] = [84, 86];

const TYPES = { 44: "legacy", 49: "p2sh-segwit", 84: "bech32", 86: "bech32m" } as const;

export const addressTypeOf = (purpose: Purpose): AddressType => TYPES[purpose];
export const purposeOf = (type: AddressType): Purpose => purposes.find((purpose) => TYPES[purpose] === type)!;

/** Branch 0 is for receiving addresses, branch 1 for change. */
export type BranchNumber = 0 | 1;
export const branchNumbers: readonly BranchNumber[] = [0, 1];

export interface AccountBranch {
  readonly purpose: Purpose;
  readonly branch: BranchNumber;
}

/** Formats a derivation path, such as `m/84'/1'/0'`. */
export const pathText = (path: readonly number[], hardenedSuffix = "'"): string =>
  [
    "m",
    ...path.map((step) => (step >= HARDENED_OFFSET ? `${step - HARDENED_OFFSET}${hardenedSuffix}` : String(step))),
  ].join("/");

const WRAPPERS: Readonly<Record<Purpose, (key: string) => string>> = {
  44: (key) => `pkh(${key})`,
  49: (key) => `sh(wpkh(${key}))`,
  84: (key) => `wpkh(${key})`,
  86: (key) => `tr(${key})`,
};

/** The descriptor of a branch, without its checksum. `extendedKey` is the account's, public or private. */
export const accountDescriptor = (
  { purpose, branch }: AccountBranch,
  coinType: number,
  fingerprint: string,
  extendedKey: string,
): string => WRAPPERS[purpose](`[${fingerprint}/${purpose}h/${coinType}h/0h]${extendedKey}/${branch}/*`);

/** The version bytes of extended keys in text form. */
export interface ExtendedVersions {
  readonly public: number;
  readonly private: number;
}

export interface AccountKeys {
  /** The first four bytes of the master key's hash, by which signers recognise a wallet. */
  readonly fingerprint: Buffer;
  /** The private accounts. Call `wipePrivateData` on each after use. */
  readonly accounts: Readonly<Record<Purpose, HDKey>>;
}

/** Derives the accounts from BIP 39's seed. The master key is not kept. */
export function deriveAccounts(seed: Uint8Array, coinType: number, versions: ExtendedVersions): AccountKeys {
  const master = HDKey.fromMasterSeed(new Uint8Array(seed), versions);
  const fingerprint = Buffer.alloc(4);
  fingerprint.writeUInt32BE(master.fingerprint);
  const accountOf = (purpose: Purpose): HDKey => master.derive(`m/${purpose}'/${coinType}'/0'`);
  const accounts = { 44: accountOf(44), 49: accountOf(49), 84: accountOf(84), 86: accountOf(86) };
  master.wipePrivateData();
  return { fingerprint, accounts };
}
