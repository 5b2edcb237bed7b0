import { describe, expect, it } from "vitest";
import { ommersHashOf } from "../../src/block/block.ts";
import { nextDifficulty } from "../../src/block/difficulty.ts";
import { hashHeader } from "../../src/block/header.ts";
import { validateHeader } from "../../src/block/validate.ts";
import { ForkSchedule } from "../../src/forks/schedule.ts";

const of = (length: number, byte = 0) => new Uint8Array(length).fill(byte);
const parent = {
  parentHash: of(32),
  ommersHash: ommersHashOf([]),
  coinbase: of(20),
  stateRoot: of(32),
  transactionsRoot: of(32),
  receiptsRoot: of(32),
  logsBloom: of(256),
  difficulty: 0n,
  number: 7n,
  gasLimit: 30_000_000n,
  gasUsed: 30_000_000n,
  timestamp: 1000n,
  extraData: of(0),
  mixHash: of(32),
  nonce: of(8),
  baseFeePerGas: 800n,
  withdrawalsRoot: of(32),
  blobGasUsed: 6n * 131_072n,
  excessBlobGas: 131_072n,
  parentBeaconBlockRoot: of(32),
  requestsHash: of(32),
};
const next = {
  ...parent,
  parentHash: hashHeader(parent),
  number: 8n,
  timestamp: 1012n,
  // The parent was full, so the base fee rises by an eighth.
  baseFeePerGas: 900n,
  // One blob, plus a third of the parent's six, because execution costs more than blobs (EIP-7918).
  excessBlobGas: 3n * 131_072n,
};
const osaka = ForkSchedule.all(1n, "osaka");

describe("a header", () => {
  it("is accepted as a valid child of its parent", () => {
    validateHeader(next, parent, osaka);
  });

  it.each([
    ["follow", { number: 9n }],
    ["another parent", { parentHash: of(32, 1) }],
    ["later", { timestamp: 1000n }],
    ["extra data", { extraData: of(33) }],
    ["than its limit", { gasUsed: 30_000_001n }],
    ["gas limit too far", { gasLimit: 30_029_296n }],
    ["base fee", { baseFeePerGas: 901n }],
    ["base fee", { baseFeePerGas: undefined }],
    ["withdrawals", { withdrawalsRoot: undefined }],
    ["beacon chain", { parentBeaconBlockRoot: undefined }],
    ["excess of blob gas", { excessBlobGas: 0n }],
    ["blob gas that", { blobGasUsed: 1n }],
    ["blob gas that", { blobGasUsed: 10n * 131_072n }],
    ["requests", { requestsHash: undefined }],
    ["nonce", { nonce: of(8, 1) }],
    ["ommers", { ommersHash: of(32, 1) }],
  ])("is refused where it breaks a rule: %s", (objection, change) => {
    expect(() => validateHeader({ ...next, ...change }, parent, osaka)).toThrow(objection);
  });

  it("is refused if it returns to proof of work", () => {
    const { withdrawalsRoot, excessBlobGas, blobGasUsed, parentBeaconBlockRoot, requestsHash, ...mined } = next;
    expect(() => validateHeader({ ...mined, difficulty: 131_072n }, parent, osaka)).toThrow("though its parent is not");
  });

  it("may move the gas limit by less than a 1024th", () => {
    validateHeader({ ...next, gasLimit: 30_029_295n }, parent, osaka);
  });
});

describe("the difficulty of the next block", () => {
  const rules = (fork) => ForkSchedule.all(1n, fork).rules(1n, 1n);
  const before = { ...parent, difficulty: 2_048_000n, number: 100n };
  it.each([
    ["frontier", 12n, 2_049_000n],
    ["frontier", 13n, 2_047_000n],
    ["homestead", 9n, 2_049_000n],
    ["homestead", 20n, 2_047_000n],
    ["byzantium", 8n, 2_049_000n],
    ["byzantium", 9n, 2_048_000n],
    ["byzantium", 10_000n, 1_949_000n],
  ])("by the rules of %s after %i seconds is %i", (fork, seconds, expected) => {
    expect(nextDifficulty(before, before.timestamp + seconds, rules(fork))).toBe(expected);
  });

  it("counts ommers since Byzantium", () => {
    const withOmmers = { ...before, ommersHash: of(32, 1) };
    expect(nextDifficulty(withOmmers, before.timestamp + 8n, rules("byzantium"))).toBe(2_050_000n);
  });

  it("includes the difficulty bomb, as delayed by each fork", () => {
    const late = { ...before, number: 499_999n };
    expect(nextDifficulty(late, late.timestamp + 12n, rules("frontier"))).toBe(2_049_008n);
    expect(nextDifficulty(late, late.timestamp + 8n, rules("byzantium"))).toBe(2_049_000n);
  });
});
