import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { decodeBlock, encodeBlock, ommersHashOf, transactionsRootOf } from "../../src/block/block.ts";
import { bloomOf, joinBlooms, mayContain } from "../../src/block/bloom.ts";
import { bloomOfHeader, decodeHeader, encodeHeader, hashHeader } from "../../src/block/header.ts";
import { EncodedBlock, indexDecoded } from "../../src/block/indexed.ts";
import { decodeReceipt, encodeReceipt, packReceipts } from "../../src/block/receipt.ts";
import { areEqual, concat } from "../../src/bytes/bytes.ts";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { EvmError } from "../../src/errors.ts";
import { encodeRlp } from "../../src/rlp/encode.ts";
import { decodeTransaction } from "../../src/transaction/codec.ts";
import { signed } from "../transaction/signed.ts";

const of = (length: number, byte = 0) => new Uint8Array(length).fill(byte);

/** The first header of Ethereum's main network. */
const genesis = {
  parentHash: of(32),
  ommersHash: ommersHashOf([]),
  coinbase: of(20),
  stateRoot: fromHex("0xd7f8974fb5ac78d9ac099b9ad5018bedc2ce0a72dad1827a1709da30580f0544"),
  transactionsRoot: transactionsRootOf([]),
  receiptsRoot: transactionsRootOf([]),
  logsBloom: of(256),
  difficulty: 17_179_869_184n,
  number: 0n,
  gasLimit: 5000n,
  gasUsed: 0n,
  timestamp: 0n,
  extraData: fromHex("0x11bbe8db4e347b4e8c937c1c8370e4b5ed33adb3db69cbdb7a38e1e50b1b82fa"),
  mixHash: of(32),
  nonce: fromHex("0x0000000000000042"),
};
const prague = {
  ...genesis,
  baseFeePerGas: 7n,
  withdrawalsRoot: of(32, 1),
  blobGasUsed: 0n,
  excessBlobGas: 131_072n,
  parentBeaconBlockRoot: of(32, 2),
  requestsHash: of(32, 3),
};

describe("a header", () => {
  it("of mainnet's genesis block has the known hash", () => {
    expect(toHex(hashHeader(genesis))).toBe("0xd4e56740f876aef8c010b86a40d5f56745a118d0906a34e69aec8c0db1cb8fa3");
  });

  it("survives a round trip, with the fields of its fork", () => {
    for (const header of [genesis, prague]) expect(decodeHeader(encodeHeader(header))).toEqual(header);
  });

  it("has its bloom read without full decoding, for any header length", () => {
    const logsBloom = Uint8Array.from({ length: 256 }, (_, index) => index);
    for (const header of [genesis, prague, { ...prague, extraData: of(70_000) }])
      expect(toHex(bloomOfHeader(encodeHeader({ ...header, logsBloom })))).toBe(toHex(logsBloom));
  });

  it("is refused with fields that no fork has", () => {
    const { requestsHash, parentBeaconBlockRoot, ...half } = prague;
    expect(() => decodeHeader(encodeHeader(half))).toThrow("No fork has headers of 19 fields");
    expect(() => decodeHeader(encodeHeader({ ...genesis, coinbase: of(21) }))).toThrow("coinbase has 21 bytes");
  });
});

const withdrawal = { index: 5n, validatorIndex: 6n, address: of(20, 7), amount: 8n };
const transactions = Object.values(signed).map(({ raw }) => decodeTransaction(fromHex(raw)));
const block = { header: prague, transactions, ommers: [genesis], withdrawals: [withdrawal] };

describe("a block", () => {
  it("survives a round trip", () => {
    const encoded = encodeBlock(block);
    const back = decodeBlock(encoded);
    expect(back).toEqual(block);
    expect(encodeBlock(back)).toEqual(encoded);
  });

  it("is refused as malformed, or encodes to the same bytes, whatever byte is changed", async () => {
    const encoded = encodeBlock(block);
    const change = fc.record({ at: fc.nat(encoded.length - 1), by: fc.integer({ min: 1, max: 255 }) });
    await fc.assert(
      fc.property(change, ({ at, by }) => {
        const changed = encoded.slice();
        changed[at] ^= by;
        try {
          expect(areEqual(encodeBlock(decodeBlock(changed)), changed)).toBe(true);
        } catch (error) {
          if (!(error instanceof EvmError)) throw error;
        }
      }),
      { numRuns: 500 },
    );
  });
});

describe("a receipt", () => {
  const logs = [{ address: of(20, 1), topics: [of(32, 2), of(32, 3)], data: of(5, 4) }];
  it.each([
    { type: 0, status: 1 },
    { type: 0, stateRoot: of(32, 9) },
    { type: 2, status: 0 },
  ])("survives a round trip", (outcome) => {
    const receipt = { ...outcome, cumulativeGasUsed: 21_000n, logsBloom: bloomOf(logs), logs };
    expect(decodeReceipt(encodeReceipt(receipt))).toEqual(receipt);
  });

  it("has a bloom that finds its address and topics", () => {
    const bloom = joinBlooms([bloomOf(logs), bloomOf([])]);
    expect([of(20, 1), of(32, 2), of(32, 3)].every((value) => mayContain(bloom, value))).toBe(true);
    expect([of(20, 2), of(32, 1)].some((value) => mayContain(bloom, value))).toBe(false);
  });
});

describe("a block with receipts of all types", () => {
  const receipts = transactions.map(({ type }, index) => {
    const logs = Array(index % 3).fill({ address: of(20, index), topics: [of(32, 1)], data: of(40 * index) });
    return { type, status: 1 as const, cumulativeGasUsed: 100n * BigInt(index + 1), logsBloom: bloomOf(logs), logs };
  });
  const senders = transactions.map((_, index) => of(20, index));
  const stored = new EncodedBlock(encodeBlock(block), concat(...senders), packReceipts(receipts));

  it("has them packed as a list of their encodings", () => {
    expect(packReceipts(receipts)).toEqual(encodeRlp(receipts.map(encodeReceipt)));
  });

  it.each([
    ["encoded", stored],
    ["decoded", indexDecoded(block, receipts)],
  ])("is read by index, in any order, when it is %s", (_, indexed) => {
    expect(indexed.header).toEqual(prague);
    for (const index of [2, ...transactions.keys()]) {
      // A stored transaction has its fields as getters.
      for (const [field, value] of Object.entries(transactions[index]))
        expect(indexed.transaction(index)[field], field).toEqual(value);
      const { maxFeePerGas, maxPriorityFeePerGas } = transactions[index];
      expect(indexed.feeCaps(index)).toMatchObject({ maxFeePerGas, maxPriorityFeePerGas });
      expect(indexed.receipt(index)).toEqual(receipts[index]);
      expect(indexed.gasBefore(index)).toBe(100n * BigInt(index));
      expect(indexed.logsBefore(index)).toBe(receipts.slice(0, index).flatMap(({ logs }) => logs).length);
    }
    expect([indexed.transaction(receipts.length), indexed.receipt(receipts.length)]).toEqual([undefined, undefined]);
  });

  it("knows the types of its stored transactions", () => {
    const types = decodeBlock(encodeBlock(block), senders).transactions.map(({ type }) => type);
    expect(types).toEqual(transactions.map(({ type }) => type));
  });

  it("takes its senders from the store", () => {
    expect(senders.map((_, index) => stored.transaction(index)?.sender)).toEqual(senders);
  });
});
