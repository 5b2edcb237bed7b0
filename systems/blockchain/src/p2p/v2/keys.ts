/** BIP 324's key exchange: a new key pair for each connection, and what follows from the two public keys. */
import { hkdfSync } from "node:crypto";
import { elligatorSwift } from "@scure/btc-signer/p2p.js";
import { pointMultiply } from "tiny-secp256k1";
import { taggedHash } from "../../primitives/hash.ts";
import { P2pError } from "../errors.ts";
import type { DirectionKeys } from "./packets.ts";

export const PUBLIC_KEY_BYTES = 64;
export const TERMINATOR_BYTES = 16;

export interface KeyPair {
  readonly privateKey: Uint8Array;
  /** 64 bytes that look random (ElligatorSwift). */
  readonly publicKey: Uint8Array;
}

export interface SessionKeys {
  /** Both sides have the same. If an attacker sits between them, each side has another. */
  readonly sessionId: Buffer;
  readonly send: DirectionKeys;
  readonly receive: DirectionKeys;
  /** The bytes that end the garbage of each side. */
  readonly sendTerminator: Buffer;
  readonly receiveTerminator: Buffer;
}

export const createKeyPair = (): KeyPair => elligatorSwift.keygen();

/** The x-only ECDH secret of BIP 324. The library's own function takes several times as long. */
function sharedSecret({ privateKey, publicKey }: KeyPair, theirs: Uint8Array, isInitiator: boolean): Buffer {
  // Either of the two points with this x will do, as only the x of the product counts.
  const point = Buffer.concat([Buffer.of(2), elligatorSwift.decode(theirs)]);
  const product = pointMultiply(point, privateKey, true);
  // The product of a point of this curve and a private key is never the point at infinity.
  if (product === null) throw new P2pError("malformed", "a key that has no product with ours");
  const keys = isInitiator ? [publicKey, theirs] : [theirs, publicKey];
  return taggedHash("bip324_ellswift_xonly_ecdh", ...keys, product.subarray(1));
}

/** `magic` is part of the keys, so nodes of different networks never understand each other. */
export function sessionKeys(own: KeyPair, theirs: Uint8Array, isInitiator: boolean, magic: Buffer): SessionKeys {
  const secret = sharedSecret(own, theirs, isInitiator);
  const salt = Buffer.concat([Buffer.from("bitcoin_v2_shared_secret"), magic]);
  const derive = (purpose: string): Buffer => Buffer.from(hkdfSync("sha256", secret, salt, purpose, 32));
  const initiator = { length: derive("initiator_L"), contents: derive("initiator_P") };
  const responder = { length: derive("responder_L"), contents: derive("responder_P") };
  const terminators = derive("garbage_terminators");
  const ofInitiator = terminators.subarray(0, TERMINATOR_BYTES);
  const ofResponder = terminators.subarray(TERMINATOR_BYTES);
  return {
    sessionId: derive("session_id"),
    send: isInitiator ? initiator : responder,
    receive: isInitiator ? responder : initiator,
    sendTerminator: isInitiator ? ofInitiator : ofResponder,
    receiveTerminator: isInitiator ? ofResponder : ofInitiator,
  };
}
