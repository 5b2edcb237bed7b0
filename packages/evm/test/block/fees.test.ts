import { describe, expect, it } from "vitest";
import { blobBaseFee, nextBaseFee, nextExcessBlobGas } from "../../src/block/fees.ts";
import { GAS_PER_BLOB } from "../../src/forks/rules.ts";
import { ForkSchedule } from "../../src/forks/schedule.ts";

const header = (fields) => ({ gasLimit: 20_000_000n, gasUsed: 10_000_000n, baseFeePerGas: 1_000_000_000n, ...fields });

describe("base fees", () => {
  it.each([
    // EIP-1559's cases, as geth tests them.
    [10_000_000n, 1_000_000_000n],
    [9_000_000n, 987_500_000n],
    [11_000_000n, 1_012_500_000n],
    [20_000_000n, 1_125_000_000n],
    [0n, 875_000_000n],
  ])("after %d gas are %d wei", (gasUsed, expected) => {
    expect(nextBaseFee(header({ gasUsed }))).toBe(expected);
  });

  it("rise by at least 1 wei, and begin at 1 gwei", () => {
    expect(nextBaseFee(header({ gasUsed: 10_000_001n, baseFeePerGas: 7n }))).toBe(8n);
    expect(nextBaseFee(header({ baseFeePerGas: undefined }))).toBe(1_000_000_000n);
  });
});

describe("blob fees", () => {
  const cancun = ForkSchedule.all(1n, "cancun").rules(1n, 1n);
  const osaka = ForkSchedule.all(1n, "osaka").rules(1n, 1n);

  it.each([
    // EIP-4844's cases, as geth tests them.
    [0n, 1n],
    [2_314_057n, 1n],
    [2_314_058n, 2n],
    [10n * 1_048_576n, 23n],
  ])("at an excess of %d are %d wei", (excess, expected) => {
    expect(blobBaseFee(excess, cancun.blobs)).toBe(expected);
  });

  it("depend on the excess blob gas, which grows with blobs above the target", () => {
    const after = (blobs, excess, rules, baseFeePerGas = 1n) =>
      nextExcessBlobGas(
        header({ blobGasUsed: BigInt(blobs) * GAS_PER_BLOB, excessBlobGas: excess, baseFeePerGas }),
        rules,
      );
    expect(after(3, 0n, cancun)).toBe(0n);
    expect(after(4, 0n, cancun)).toBe(GAS_PER_BLOB);
    expect(after(2, GAS_PER_BLOB, cancun)).toBe(0n);
    expect(after(6, 0n, osaka, 1_000_000_000n)).toBe(GAS_PER_BLOB * 2n);
    expect(after(6, 0n, osaka)).toBe(0n);
  });
});
