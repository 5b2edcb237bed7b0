import { toText } from "../bytes/text.ts";
import { encodeRlp } from "../rlp/encode.ts";
import type { Address } from "../types.ts";
import { keccak256, keccakView } from "./keccak.ts";

/** Returns the address of a contract that `creator` creates with this nonce. */
export const createdAddress = (creator: Address, nonce: bigint): Address =>
  keccak256(encodeRlp([creator, nonce])).slice(12);

const [UPPER_A, LOWER_A] = [0x41, 0x61];

/** Returns the address in hex with the checksum of EIP-55, where upper and lower case reveal typing errors. */
export function toChecksumAddress(address: Address): string {
  const digits = Buffer.from(toText(address, "hex"), "latin1");
  const digest = keccakView(digits);
  for (let i = 0; i < digits.length; i++)
    if (digits[i]! >= LOWER_A && digest[i >> 1]! & (i % 2 === 0 ? 0x80 : 0x08)) digits[i]! -= LOWER_A - UPPER_A;
  return `0x${digits.toString("latin1")}`;
}
