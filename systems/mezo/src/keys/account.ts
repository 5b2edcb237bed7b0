/**
 * Accounts: secp256k1 keys from a mnemonic of 24 words. They use Ethereum's usual derivation path, so the mnemonic
 * works in any wallet.
 */
import { addressOfKey, publicKeyOf } from "@coracle/evm";
import { HDKey } from "@scure/bip32";
import { generateMnemonic, mnemonicToSeed, validateMnemonic } from "@scure/bip39";
import { wordlist } from "@scure/bip39/wordlists/english.js";
import { MezoError } from "../errors.ts";

const PATH = "m/44'/60'/0'/0/0";
const BITS = 256;

export interface Account {
  readonly privateKey: Uint8Array;
  /** 33 bytes. */
  readonly publicKey: Uint8Array;
  readonly address: Uint8Array;
}

export const newMnemonic = (): string => generateMnemonic(wordlist, BITS);

/**
 * Returns the mnemonic with single spaces. Throws MezoError `invalid` if it is not valid; the message does not contain
 * it.
 */
export function checkedMnemonic(text: string): string {
  const words = text.trim().toLowerCase().split(/\s+/).join(" ");
  if (isMnemonic(words)) return words;
  throw new MezoError("invalid", "These are not valid BIP-39 words: look for a missing, misspelt or swapped one.");
}

/** Whether the words are valid exactly as they are written. */
export const isMnemonic = (words: string): boolean => validateMnemonic(words, wordlist);

export async function accountFromMnemonic(mnemonic: string): Promise<Account> {
  const { privateKey } = HDKey.fromMasterSeed(await mnemonicToSeed(mnemonic)).derive(PATH);
  if (!privateKey) throw new MezoError("invalid", "These words make no usable key; take others.");
  return accountOf(privateKey);
}

export function accountOf(privateKey: Uint8Array): Account {
  const whole = publicKeyOf(privateKey);
  // Compressed, a point is its x and whether its y is odd.
  const publicKey = Uint8Array.of(((whole[64] as number) & 1) + 2, ...whole.subarray(1, 33));
  return { privateKey, publicKey, address: addressOfKey(privateKey) };
}
