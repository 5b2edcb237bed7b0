/** The sequencers' signature of a block, by which nodes recognise it as theirs. It is sent beside the block. */
import type { Address, Bytes, Hash } from "@coracle/evm";
import { type KeyHistory, makeSeal, openSeal, type Sealer } from "./key-history.ts";

const sealed = (hash: Hash, chainId: bigint) => [Buffer.from("mojave block"), chainId, hash];

export const sealBlock = (hash: Hash, chainId: bigint, privateKey: Bytes, keyHistory?: KeyHistory): Bytes =>
  makeSeal(sealed(hash, chainId), privateKey, keyHistory);

/** Undefined if the seal is invalid. */
export const openBlockSeal = (hash: Hash, chainId: bigint, seal: Bytes): Sealer | undefined =>
  openSeal(sealed(hash, chainId), chainId, seal);

/** The account that sealed the block. Undefined if the signature is invalid. */
export const sealerOf = (hash: Hash, chainId: bigint, seal: Bytes): Address | undefined =>
  openBlockSeal(hash, chainId, seal)?.signer;
