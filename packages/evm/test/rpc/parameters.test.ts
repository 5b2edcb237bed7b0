import { describe, expect, it } from "vitest";
import { blockId, blockNumber } from "../../src/rpc/block-id.ts";
import {
  address,
  boolean,
  bytes,
  hash,
  optional,
  readParameters,
  readStorageKey,
  record,
  uint64,
  uint256,
} from "../../src/rpc/parameters.ts";

/** The error message for a value, or "" if the value is valid. */
const complaint = (parameter, ...given: unknown[]): string => {
  try {
    readParameters(given, [parameter]);
    return "";
  } catch (error) {
    expect(error.code).toBe(-32602);
    return error.message;
  }
};
const word = (digit) => `0x${digit.repeat(64)}`;

describe("parameters", () => {
  it("are parsed, and trailing optional ones may be omitted", () => {
    const wanted = [uint64, optional(boolean)] as const;
    expect(readParameters(["0x10", true], wanted)).toEqual([16n, true]);
    expect(readParameters(["0x10"], wanted)).toEqual([16n, undefined]);
    expect(readParameters(["0x10", null], wanted)).toEqual([16n, undefined]);
    expect(() => readParameters([], wanted)).toThrow("missing value for required argument 0");
    expect(() => readParameters(undefined, wanted)).toThrow("missing value for required argument 0");
    expect(() => readParameters(["0x1", true, 3], wanted)).toThrow("too many arguments, want at most 2");
    expect(() => readParameters({ a: 1 }, wanted)).toThrow("non-array args");
  });

  it.each([
    [hash, "12", "json: cannot unmarshal hex string without 0x prefix into Go value of type common.Hash"],
    [hash, 12, "json: cannot unmarshal non-string into Go value of type common.Hash"],
    [address, "0x12", "hex string has length 2, want 40 for common.Address"],
    [bytes, "0x1", "json: cannot unmarshal hex string of odd length into Go value of type hexutil.Bytes"],
    [bytes, "0xzz", "json: cannot unmarshal invalid hex string into Go value of type hexutil.Bytes"],
    [
      address,
      `0x${"a".repeat(39)}\u0430`,
      "json: cannot unmarshal invalid hex string into Go value of type common.Address",
    ],
    [uint64, "0x01", "json: cannot unmarshal hex number with leading zero digits into Go value of type hexutil.Uint64"],
    [uint64, word("1"), "json: cannot unmarshal hex number > 64 bits into Go value of type hexutil.Uint64"],
    [uint256, "0x", 'json: cannot unmarshal hex string "0x" into Go value of type *hexutil.Big'],
    [boolean, "yes", "json: cannot unmarshal string into Go value of type bool"],
    [blockNumber, "2", "hex string without 0x prefix"],
    [blockNumber, "0xffffffffffffffff", "block number larger than int64"],
    [blockId, {}, "must specify either BlockHash or BlockNumber"],
  ])("that are invalid are refused with geth's messages", (parameter, value, message) => {
    expect(complaint(parameter, value)).toBe(`invalid argument 0: ${message}`);
  });

  it("that are objects name the invalid field in the error", () => {
    const parameter = record("TransactionArgs", { from: address });
    expect(complaint(parameter, { from: "12" })).toContain(
      "hex string without 0x prefix into Go struct field TransactionArgs.from of type common.Address",
    );
    expect(complaint(parameter, { other: 5 })).toBe("");
  });

  it("name blocks by tag, height, hash, or EIP-1898's object", () => {
    expect(blockId.read("safe")).toEqual({ tag: "safe" });
    expect(blockId.read("0x10")).toEqual({ number: 16n });
    expect(blockId.read(word("a"))).toMatchObject({ requireCanonical: false });
    expect(blockId.read({ blockNumber: "0x0" })).toEqual({ number: 0n });
    const strict = blockId.read({ blockHash: word("a"), requireCanonical: true });
    expect(strict).toMatchObject({ requireCanonical: true });
  });

  it("give storage keys with or without leading zeros", () => {
    expect(readStorageKey("0x1")).toEqual({
      key: Uint8Array.from({ length: 32 }, (_, i) => (i === 31 ? 1 : 0)),
      length: 1,
    });
    expect(readStorageKey(`0x${"1".padStart(64, "0")}`)).toEqual({ key: readStorageKey("0x1").key, length: 32 });
    expect(() => readStorageKey("0xasdf")).toThrow('invalid hex in storage key: "0xasdf"');
    expect(() => readStorageKey(`${word("0")}0`)).toThrow("storage key too long (want at most 32 bytes)");
  });
});
