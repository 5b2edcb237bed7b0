import { expect, it } from "vitest";
import { addressBytes, addressText, readAddressV2, writeAddressV2 } from "../../src/p2p/wire/addresses.ts";
import { ByteReader, ByteWriter } from "../../src/primitives/bytes.ts";

const addrV2 = (services) => Buffer.from(`01000000${services}0104c0000201208d`, "hex");

it.each([
  [9n, "09"],
  [0x409n, "fd0904"],
  [2n ** 32n, "ff0000000001000000"],
  [2n ** 63n + 1n, "ff0100000000000080"],
])("addrv2 carries the service bits %s as %s", (services, hex) => {
  const address = { time: 1, services, host: "192.0.2.1", port: 8333 };
  expect(readAddressV2(new ByteReader(addrV2(hex)))).toEqual(address);
  const writer = new ByteWriter();
  writeAddressV2(writer, address);
  expect(writer.take()).toEqual(addrV2(hex));
});

it("addrv2 refuses service bits that are not in their shortest form", () => {
  expect(() => readAddressV2(new ByteReader(addrV2("ff0100000000000000")))).toThrow("non-canonical");
});

it.each([
  ["0:0:1:2:3:0:0:4", "::1:2:3:0:0:4"],
  ["1:0:0:2:0:0:0:3", "1:0:0:2::3"],
  ["1:0:2:3:4:5:6:7", "1:0:2:3:4:5:6:7"],
])("the IPv6 address %s is written as %s", (address, text) => {
  expect(addressText(addressBytes(address))).toBe(text);
});
