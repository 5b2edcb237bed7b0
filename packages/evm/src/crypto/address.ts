import { toHex } from "../bytes/hex.ts";
import { encodeRlp } from "../rlp/encode.ts";
import type { Address } from "../types.ts";
import { keccak256 } from "./keccak.ts";

/** Returns the address of a contract that `creator` creates with this nonce. */
export const createdAddress = (creator: Address, nonce: bigint): Address =>
  keccak256(encodeRlp([creator, nonce])).slice(12);

/** Returns the address in hex with the checksum of EIP-55, where upper and lower case reveal typing errors. */
export function toChecksumAddress(address: Address): string {
  const digits = toHex(address).slice(2);
  const digest = toHex(keccak256(Buffer.from(digits, "latin1"))).slice(2);
  return `0x${[...digits].map((digit, i) => (Number.parseInt(digest[i]!, 16) >= 8 ? digit.toUpperCase() : digit)).join("")}`;
}
