import { randomBytes } from "node:crypto";
import { HDKey } from "@scure/bip32";
import { mnemonicToSeedSync, validateMnemonic } from "@scure/bip39";
import { wordlist } from "@scure/bip39/wordlists/english.js";
import { addressOfKey } from "../crypto/signature.ts";
import { EvmError } from "../errors.ts";
import type { Address, Bytes } from "../types.ts";

export interface DevelopmentAccount {
  readonly address: Address;
  readonly privateKey: Bytes;
}

export const randomAccounts = (count: number): readonly DevelopmentAccount[] =>
  Array.from({ length: count }, () => accountOf(randomBytes(32)));

/** Derives accounts from a mnemonic, the same as wallets, Hardhat and Foundry do (BIP-39, BIP-44: m/44'/60'/0'/0/i). */
export function mnemonicAccounts(mnemonic: string, count: number): readonly DevelopmentAccount[] {
  const phrase = mnemonic.trim().toLowerCase().split(/\s+/).join(" ");
  if (!validateMnemonic(phrase, wordlist))
    throw new EvmError("malformed", "These are not the 12 to 24 English words of a mnemonic; one is wrong or missing.");
  const parent = HDKey.fromMasterSeed(mnemonicToSeedSync(phrase)).derive("m/44'/60'/0'/0");
  return Array.from({ length: count }, (_, index) => accountOf(parent.deriveChild(index).privateKey as Uint8Array));
}

export const accountOf = (privateKey: Bytes): DevelopmentAccount => ({
  address: addressOfKey(privateKey),
  privateKey: Uint8Array.from(privateKey),
});
