/** Parses the keys in JSON-RPC parameters. */
import { isPoint, isPrivate } from "tiny-secp256k1";
import { AddressError } from "../address/errors.ts";
import type { AddressPrefixes } from "../address/prefixes.ts";
import { decodeWif, type WifKey } from "../address/wif.ts";
import { bytesFromHex } from "../primitives/bytes.ts";
import { RpcError } from "./errors.ts";

/** Throws RpcError, which never quotes the key. */
export function readPrivateKey(text: string, prefixes: AddressPrefixes): WifKey {
  try {
    const key = decodeWif(text, prefixes);
    if (isPrivate(key.privateKey)) return key;
  } catch (error) {
    if (!(error instanceof AddressError)) throw error;
  }
  throw new RpcError("invalidAddressOrKey", "Invalid private key");
}

export function readPublicKey(text: string): Buffer {
  const key = bytesFromHex(text);
  if (key && (key.length === 33 || key.length === 65) && isPoint(key)) return key;
  throw new RpcError("invalidAddressOrKey", `Invalid public key: ${text.slice(0, 200)}`);
}
