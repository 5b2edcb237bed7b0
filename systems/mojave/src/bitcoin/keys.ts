/**
 * The sequencers' keys on Bitcoin. Each is derived from the sequencers' private key by HKDF-SHA256 (RFC 5869), without
 * a salt and with the info `mojave bitcoin PURPOSE`. So every sequencer can derive them, and none of them reveals
 * another.
 */
import { hkdfSync } from "node:crypto";
import type { Bytes } from "@coracle/evm";
import { Address, NETWORK, OutScript, p2tr, TEST_NETWORK } from "@scure/btc-signer";
import { pubSchnorr } from "@scure/btc-signer/utils.js";

export type KeyPurpose = "commitments" | "deposits";

/** With a probability of 1 in 2^128 the result is not a valid key. Everything that uses it would then throw. */
export const bitcoinKey = (sequencersKey: Bytes, purpose: KeyPurpose): Bytes =>
  new Uint8Array(hkdfSync("sha256", sequencersKey, new Uint8Array(), `mojave bitcoin ${purpose}`, 32));

/** The prefix of addresses, by the name that a node gives to its chain. */
const PREFIXES: Readonly<Record<string, string>> = { main: "bc", regtest: "bcrt", devnet: "cdev" };

/** The format of this chain's addresses. */
export const networkOf = (chain: string): typeof NETWORK =>
  chain === "main" ? NETWORK : { ...TEST_NETWORK, bech32: PREFIXES[chain] ?? TEST_NETWORK.bech32 };

export const addressOf = (script: Bytes, chain: string): string =>
  Address(networkOf(chain)).encode(OutScript.decode(script));

/** The address (BIP 86) that receives a key's coins, and its script. */
export function taprootOf(privateKey: Bytes, chain: string): { readonly address: string; readonly script: Bytes } {
  const { address, script } = p2tr(pubSchnorr(privateKey), undefined, networkOf(chain));
  return { address, script };
}
