import { keccak256, toWord } from "@coracle/evm";

/** The data of a call to `withdraw(string)`. */
export function withdrawalData(to: string): Uint8Array {
  const text = Buffer.from(to);
  const padded = Buffer.concat([text, Buffer.alloc((32 - (text.length % 32)) % 32)]);
  const selector = keccak256(Buffer.from("withdraw(string)")).subarray(0, 4);
  return Buffer.concat([selector, toWord(32), toWord(text.length), padded]);
}
