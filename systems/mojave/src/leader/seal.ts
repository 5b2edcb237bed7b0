/** A block's seal: the sequencers' signature, by which nodes recognise it as theirs. It is sent beside the block. */
import type { Address, Bytes, Hash } from "@coracle/evm";
import { type KeyHistory, makeSeal, type Sealer, verifySeal } from "./key-history.ts";

const signedFields = (hash: Hash, chainId: bigint) => [Buffer.from("mojave block"), chainId, hash];

export const sealBlock = (hash: Hash, chainId: bigint, privateKey: Bytes, keyHistory?: KeyHistory): Bytes =>
  makeSeal(signedFields(hash, chainId), privateKey, keyHistory);

/** Undefined if the seal is invalid. */
export const openBlockSeal = (hash: Hash, chainId: bigint, seal: Bytes): Sealer | undefined =>
  verifySeal(signedFields(hash, chainId), chainId, seal);

/** The account that sealed the block. Undefined if the signature is invalid. */
export const sealerOf = (hash: Hash, chainId: bigint, seal: Bytes): Address | undefined =>
  openBlockSeal(hash, chainId, seal)?.signer;
