import { keccak_256 } from "@noble/hashes/sha3.js";
import { expect, it } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import { keccak256 } from "../../src/crypto/keccak.ts";
import { contract, machineWith, message } from "./programs.ts";

/** Returns the hash of its input. */
const code = Buffer.from("365f5f37365f205f5260205ff3", "hex");

it("KECCAK256 of 64-byte inputs is correct for 5,000 inputs, repeated in reverse order", () => {
  const { machine } = machineWith({});
  const pairs = Array.from({ length: 5_000 }, (_, index) => {
    const pair = new Uint8Array(64);
    // The first is all zeros. Most of the others differ only in the parts that come late.
    new DataView(pair.buffer).setUint32(index % 2 === 0 ? 28 : 60, index);
    return pair;
  });
  const hashOf = (data: Uint8Array) => machine.call(message({ data }), { overrides: [{ address: contract, code }] });
  for (const pair of [...pairs, ...pairs.toReversed()])
    expect(toHex(hashOf(pair).output)).toBe(toHex(keccak_256(pair)));
});

it("keccak256 matches noble for every input length up to 499 bytes", () => {
  for (let length = 0; length < 500; length++) {
    const input = Uint8Array.from({ length }, (_, index) => index * 7 + length);
    expect(toHex(keccak256(input))).toBe(toHex(keccak_256(input)));
  }
});

it.each([32_768, 32_769, 65_280, 65_408, 65_409, 100_000])("keccak256 matches noble for %i bytes", (length) => {
  const input = Uint8Array.from({ length }, (_, index) => index % 251);
  expect(toHex(keccak256(input))).toBe(toHex(keccak_256(input)));
});
