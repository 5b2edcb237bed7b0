import { keccak256, toWord } from "@coracle/evm";

/** ABI-encodes a call to the withdrawal contract's `withdraw(string)`. `to` is a Bitcoin address. */
export function withdrawalData(to: string): Uint8Array {
  const text = Buffer.from(to);
  const padded = Buffer.concat([text, Buffer.alloc((32 - (text.length % 32)) % 32)]);
  const selector = keccak256(Buffer.from("withdraw(string)")).subarray(0, 4);
  return Buffer.concat([selector, toWord(32), toWord(text.length), padded]);
}
