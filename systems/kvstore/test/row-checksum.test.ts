import { crc32 } from "node:zlib";
import { expect, it } from "vitest";
import { checksum, verifyChecksum, withChecksum } from "../src/store/row-checksum.ts";

it("a row of any length is stored with zlib's CRC-32 of its key and value, as in earlier versions", () => {
  const bytes = Buffer.from(Array.from({ length: 300 }, (_, i) => i * 151));
  for (let length = 7; length <= bytes.length; length++) {
    const [key, stored] = [bytes.subarray(0, length % 7), bytes.subarray(length % 7, length)];
    const row = withChecksum(key, stored);
    expect(row.readUInt32BE(stored.length)).toBe(crc32(bytes.subarray(0, length)));
    expect(verifyChecksum(key, row)?.equals(stored)).toBe(true);
  }
});

it("a long set or hash member's checksum is its CRC-32, even if the empty value buffer has a null pointer", () => {
  const name = Buffer.alloc(1000, "x");
  expect(checksum(name, Buffer.from(new ArrayBuffer(0)))).toBe(crc32(name));
});
