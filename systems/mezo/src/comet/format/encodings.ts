/**
 * CometBFT's JSON encodings: 64-bit numbers as strings, hashes and addresses in upper-case hex, and all other bytes in
 * base64.
 */
import { hash } from "node:crypto";

/** Go's text for a time that was never set. */
export const NO_TIME = "0001-01-01T00:00:00Z";

export const timeOf = (ms: number): string => new Date(ms).toISOString();
export const upperHex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex").toUpperCase();
export const base64 = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
export const sha256 = (data: Uint8Array): Buffer => hash("sha256", data, "buffer");
export const sha256Hex = (data: Uint8Array): string => hash("sha256", data).toUpperCase();

/** Returns a validator's address: the first 20 bytes of its key's SHA-256. */
export const validatorAddress = (publicKey: string): string =>
  upperHex(sha256(Buffer.from(publicKey, "hex")).subarray(0, 20));

export const publicKeyJson = (publicKey: string) => ({
  type: "tendermint/PubKeyEd25519",
  value: Buffer.from(publicKey, "hex").toString("base64"),
});
