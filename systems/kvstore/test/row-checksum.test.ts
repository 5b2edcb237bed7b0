import { crc32 } from "node:zlib";
import { expect, it } from "vitest";
import { checksum, verifyChecksum, withChecksum } from "../src/store/encoding/row-checksum.ts";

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

it.each([2047, 2048, 70_001])("a row of %i bytes in shared memory gets zlib's checksum", (length) => {
  const key = Buffer.from("name");
  const stored = Buffer.from(new SharedArrayBuffer(length + 3), 3).fill("abcdefg");
  const row = withChecksum(key, stored);
  expect(row.subarray(0, length).equals(stored)).toBe(true);
  expect(row.readUInt32BE(length)).toBe(crc32(Buffer.concat([key, stored])));
});
