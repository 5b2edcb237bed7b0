import { closeSync, openSync, readFileSync, writeSync } from "node:fs";
import { expect } from "vitest";

/** Flips a bit in each copy of these bytes, since LMDB also keeps old pages. The file may be open. */
export function flip(file: string, text: string | Uint8Array, offset = 0, mask = 0x40): void {
  const [bytes, descriptor] = [readFileSync(file), openSync(file, "r+")];
  expect(bytes.includes(text)).toBe(true);
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1))
    writeSync(descriptor, Uint8Array.of(bytes[at + offset] ^ mask), 0, 1, at + offset);
  closeSync(descriptor);
}
