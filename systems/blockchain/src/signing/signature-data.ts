/** The keys, scripts and signatures that are known or missing while one input is signed. */
import type { DerivedKey, KeyOrigin } from "../descriptors/key.ts";

export interface KeySignature {
  readonly publicKey: Buffer;
  readonly signature: Buffer;
}

export interface TapLeaf {
  readonly script: Buffer;
  readonly leafVersion: number;
  readonly controlBlock: Buffer;
}

export interface TapKey extends KeyOrigin {
  readonly publicKey: Buffer;
  /** The leaves that contain the key. Empty for the internal key. */
  readonly leafHashes: readonly Buffer[];
}

export interface TaprootSignatureData {
  keySignature?: Buffer | undefined;
  internalKey?: Buffer | undefined;
  merkleRoot?: Buffer | undefined;
  /** By control block in hexadecimal. */
  readonly leaves: Map<string, TapLeaf>;
  /** Script path signatures, by x-only key and leaf hash, concatenated in hexadecimal. */
  readonly signatures: Map<string, Buffer>;
  /** By key in hexadecimal. */
  readonly keys: Map<string, TapKey>;
}

export class SignatureData {
  redeemScript: Buffer | undefined;
  witnessScript: Buffer | undefined;
  /** ECDSA signatures, by public key in hexadecimal. */
  readonly signatures = new Map<string, KeySignature>();
  /** Keys with their origins, by public key in hexadecimal. */
  readonly keys = new Map<string, DerivedKey>();
  /** Hash preimages, by the kind of hash and the hash in hexadecimal. */
  readonly preimages = new Map<string, Buffer>();
  readonly taproot: TaprootSignatureData = { leaves: new Map(), signatures: new Map(), keys: new Map() };
  /** Hashes of the keys and scripts that are still needed. */
  readonly missing: {
    readonly publicKeys: Buffer[];
    readonly signatures: Buffer[];
    redeemScript?: Buffer;
    witnessScript?: Buffer;
  } = { publicKeys: [], signatures: [] };
  /** Whether the output is spent by a witness. */
  isWitness = false;
}
