import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { regtest } from "../../src/consensus/params.ts";
import { checkTransaction } from "../../src/consensus/transaction-checks.ts";
import { BlockchainError } from "../../src/errors.ts";
import {
  blockTotalSize,
  blockWeight,
  decodeBlock,
  decodeHeader,
  encodeBlock,
  encodeHeader,
} from "../../src/primitives/block.ts";
import { ByteReader, ByteWriter } from "../../src/primitives/bytes.ts";
import { hashFromKey, hashFromText, hashKey, hashText } from "../../src/primitives/hash.ts";
import {
  decodeTransaction,
  encodeTransaction,
  hasWitness,
  readTransaction,
  type Transaction,
  totalSize,
  txid,
  txWeight,
  wtxid,
} from "../../src/primitives/transaction.ts";

const bytes = (maxLength: number) => fc.uint8Array({ maxLength }).map((array) => Buffer.from(array));
const hash = fc.uint8Array({ minLength: 32, maxLength: 32 }).map((array) => Buffer.from(array));
const u32 = fc.integer({ min: 0, max: 0xffffffff });

const transaction: fc.Arbitrary<Transaction> = fc.record({
  version: u32,
  inputs: fc.array(
    fc.record({
      prevout: fc.record({ hash, index: u32 }),
      script: bytes(300),
      sequence: u32,
      witness: fc.array(bytes(300), { maxLength: 3 }),
    }),
    { minLength: 1, maxLength: 5 },
  ),
  outputs: fc.array(fc.record({ value: fc.maxSafeInteger(), script: bytes(300) }), { maxLength: 5 }),
  lockTime: u32,
});

const header = fc.record({
  version: fc.integer({ min: -0x80000000, max: 0x7fffffff }),
  previous: hash,
  merkleRoot: hash,
  time: u32,
  bits: u32,
  nonce: u32,
});

/** Runs `work`, which may only fail with the code `malformed`. */
function orMalformed<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    expect(error).toBeInstanceOf(BlockchainError);
    expect((error as BlockchainError).code).toBe("malformed");
    return undefined;
  }
}

/** Returns copies with some bytes changed, cut off or doubled. */
const damaged = (original: Buffer) =>
  fc
    .record({
      changes: fc.array(fc.tuple(fc.nat(original.length - 1), fc.nat(255)), { maxLength: 4 }),
      length: fc.nat(original.length + 20),
    })
    .map(({ changes, length }) => {
      const copy = Buffer.concat([original, original]).subarray(0, length);
      for (const [at, value] of changes) if (at < copy.length) copy[at] = value;
      return copy;
    });

describe("transactions", () => {
  test("survive a round trip, and their size and weight match their encoding", async () => {
    await fc.assert(
      fc.property(transaction, (tx) => {
        const encoded = encodeTransaction(tx);
        const bare = encodeTransaction(tx, { witness: false });
        expect(decodeTransaction(encoded)).toEqual(tx);
        expect(totalSize(tx)).toBe(encoded.length);
        expect(txWeight(tx)).toBe(bare.length * 3 + encoded.length);
        expect(txid(decodeTransaction(bare))).toEqual(txid(tx));
        expect(wtxid(tx).equals(txid(tx))).toBe(!hasWitness(tx));
      }),
    );
  });

  test("embedded in other bytes equal a copy built from their parts", async () => {
    await fc.assert(
      fc.property(transaction, fc.nat(80), (tx, before) => {
        const bytes = Buffer.concat([Buffer.alloc(before, 7), encodeTransaction(tx), Buffer.alloc(9, 8)]);
        const read = readTransaction(new ByteReader(bytes, before));
        const facts = (one: Transaction) => ({
          ids: [txid(one), wtxid(one)],
          sizes: [totalSize(one), txWeight(one), hasWitness(one)],
          bytes: [encodeTransaction(one), encodeTransaction(one, { witness: false })],
        });
        expect(facts(read)).toEqual(facts(tx));
        const altered = { ...read, lockTime: (read.lockTime ^ 1) >>> 0 };
        expect(facts(altered)).toEqual(facts({ ...tx, lockTime: (tx.lockTime ^ 1) >>> 0 }));
      }),
    );
  });

  test("from random bytes are either malformed or encode to the same bytes again", async () => {
    await fc.assert(
      fc.property(bytes(400), (data) => {
        const tx = orMalformed(() => decodeTransaction(data));
        if (tx !== undefined) expect(encodeTransaction({ ...tx })).toEqual(data);
      }),
      { numRuns: 2000 },
    );
  });

  test("with corrupted bytes are either malformed or encode to the same bytes again", async () => {
    const whole = transaction.chain((tx) => damaged(encodeTransaction(tx)));
    await fc.assert(
      fc.property(whole, (data) => {
        const tx = orMalformed(() => decodeTransaction(data));
        // Without inputs, a transaction can have a form that is read but never written: one with a flag of zero.
        if (tx !== undefined && tx.inputs.length > 0) expect(encodeTransaction({ ...tx })).toEqual(data);
      }),
      { numRuns: 2000 },
    );
  });

  test.each([
    ["more inputs than bytes", `02000000fe${"ffffff01"}${"00".repeat(60)}`],
    ["a script longer than what follows", `0200000001${"11".repeat(36)}fe00000002${"00".repeat(60)}`],
    ["a non-canonical length", `0200000001${"11".repeat(36)}fd0500${"00".repeat(60)}`],
    ["a witness flag but no witness", `02000000000101${"11".repeat(36)}00ffffffff0000${"00".repeat(4)}`],
    ["an unknown flag", `02000000000201${"11".repeat(36)}00ffffffff00${"00".repeat(4)}`],
    ["an unknown flag beside witnesses", `02000000000301${"11".repeat(36)}00ffffffff00010151${"00".repeat(4)}`],
  ])("with %s are malformed", (_, hex) => {
    expect(() => decodeTransaction(Buffer.from(hex, "hex"))).toThrow(BlockchainError);
  });

  test.each([
    ["the largest", 2n ** 63n - 1n, "bad-txns-vout-toolarge"],
    ["the first that is not a safe integer", 2n ** 53n, "bad-txns-vout-toolarge"],
    ["the most negative", -(2n ** 63n), "bad-txns-vout-negative"],
    ["the first that is not a safe integer below zero", -(2n ** 53n), "bad-txns-vout-negative"],
  ])("with an amount out of range (%s) keep their bytes, and are invalid", (_, value, reason) => {
    const amount = Buffer.alloc(8);
    amount.writeBigInt64LE(value);
    const hex = `0200000001${"11".repeat(36)}00ffffffff01${amount.toString("hex")}00${"00".repeat(4)}`;
    const tx = decodeTransaction(Buffer.from(hex, "hex"));
    expect(encodeTransaction(tx).toString("hex")).toBe(hex);
    expect(checkTransaction(tx)?.reason).toBe(reason);
  });
});

describe("blocks", () => {
  const block = fc.record({ header, transactions: fc.array(transaction, { maxLength: 4 }) });

  test("survive a round trip", async () => {
    await fc.assert(
      fc.property(block, (one) => {
        const encoded = encodeBlock(one);
        expect(decodeBlock(encoded)).toEqual(one);
        expect(blockTotalSize(one)).toBe(encoded.length);
        expect(blockWeight(one)).toBe(encodeBlock(one, { witness: false }).length * 3 + encoded.length);
        expect(decodeHeader(encodeHeader(one.header))).toEqual(one.header);
      }),
    );
  });

  test("with corrupted bytes either decode or are reported as malformed", async () => {
    const genesis = encodeBlock(regtest.genesis);
    await fc.assert(
      fc.property(damaged(genesis), (data) => {
        orMalformed(() => decodeBlock(data));
      }),
      { numRuns: 2000 },
    );
  });

  test("whose transaction count exceeds their remaining bytes are refused", () => {
    const data = Buffer.concat([
      encodeHeader(regtest.genesis.header),
      Buffer.from("feffffff01", "hex"),
      Buffer.alloc(99),
    ]);
    expect(() => decodeBlock(data)).toThrow(/announced/);
  });
});

describe("integers and hashes", () => {
  test("CompactSize and 64-bit integers survive a round trip", async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 0, max: 0x02000000 }),
        fc.maxSafeInteger(),
        fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
        (size, amount, big) => {
          const written = new ByteWriter(1).compactSize(size).i64(amount).u64(big).take();
          const reader = new ByteReader(written);
          expect([reader.compactSize(), reader.i64(), reader.u64(), reader.left]).toEqual([size, amount, big, 0]);
        },
      ),
    );
  });

  test.each([["fdfc00"], ["feffff0000"], ["ffffffffff00000000"], ["fe01000002"], ["ffffffffffffffffff"]])(
    "%s is refused as a CompactSize",
    (hex) => {
      expect(() => new ByteReader(Buffer.from(hex, "hex")).compactSize()).toThrow(BlockchainError);
    },
  );

  test("hashes survive a round trip through hex text and map keys", async () => {
    await fc.assert(
      fc.property(hash, (value) => {
        expect(hashFromText(hashText(value))).toEqual(value);
        expect(hashFromKey(hashKey(value))).toEqual(value);
      }),
    );
    expect(hashFromText("ab")).toBeUndefined();
    expect(hashFromText("g".repeat(64))).toBeUndefined();
  });
});
