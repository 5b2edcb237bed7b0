import { describe, expect, it } from "vitest";
import { ForkSchedule } from "../../src/forks/schedule.ts";

/** A chain that goes through all forks: mined at first, then by time. */
const config = {
  chainId: 7,
  homesteadBlock: 0,
  eip150Block: 1,
  eip155Block: 2,
  eip158Block: 2,
  byzantiumBlock: 3,
  constantinopleBlock: 4,
  petersburgBlock: 5,
  istanbulBlock: 6,
  muirGlacierBlock: 7,
  berlinBlock: 8,
  londonBlock: 9,
  mergeNetsplitBlock: 12,
  terminalTotalDifficulty: "0x58750000000000000000000",
  shanghaiTime: 200,
  cancunTime: 300,
  pragueTime: 400,
  osakaTime: 500,
  bpo1Time: 600,
  blobSchedule: { cancun: { target: 1, max: 2, baseFeeUpdateFraction: 10 } },
};
const schedule = ForkSchedule.from(config);

describe("the fork schedule", () => {
  it("names the latest active fork", () => {
    const names = [0n, 1n, 3n, 5n, 9n, 12n].map((number) => schedule.rules(number, number * 10n).fork);
    expect(names).toEqual(["homestead", "eip150", "byzantium", "petersburg", "london", "paris"]);
    const later = [200n, 300n, 499n, 500n, 600n].map((time) => schedule.rules(20n, time).fork);
    expect(later).toEqual(["shanghai", "cancun", "prague", "osaka", "bpo1"]);
  });

  it("takes blob parameters from the genesis file, and otherwise from mainnet", () => {
    expect(schedule.rules(20n, 200n).blobs).toBeUndefined();
    expect(schedule.rules(20n, 300n).blobs).toEqual({ target: 1, max: 2, baseFeeUpdateFraction: 10 });
    expect(schedule.rules(20n, 600n).blobs).toEqual({ target: 10, max: 15, baseFeeUpdateFraction: 8_346_193 });
  });

  it("detects the merge from a header's difficulty, not its timestamp", () => {
    expect(schedule.rulesOf({ number: 13n, timestamp: 250n, difficulty: 131_072n }).fork).toBe("london");
    expect(schedule.rulesOf({ number: 10n, timestamp: 100n, difficulty: 0n }).fork).toBe("paris");
  });

  it("gives a development chain all forks from its first block", () => {
    expect(ForkSchedule.all(1337n).rules(0n, 0n)).toMatchObject({ fork: "osaka", isMerge: true, chainId: 1337n });
    expect(ForkSchedule.all(1n, "london").rules(0n, 0n)).toMatchObject({ isLondon: true, isMerge: false });
    expect(ForkSchedule.all(1n, "constantinople").rules(0n, 0n).isPetersburg).toBe(false);
  });

  it.each([
    [{ ...config, berlinBlock: 20 }, /london begins at 9, before berlin at 20/],
    [{ ...config, byzantiumBlock: undefined }, /without byzantium/],
    [{ ...config, londonBlock: "soon" }, /londonBlock .* whole number/],
    [{ ...config, blobSchedule: { cancun: { target: 3, max: 2, baseFeeUpdateFraction: 1 } } }, /max >= target/],
  ])("refuses a genesis file that is invalid", (wrong, message) => {
    expect(() => ForkSchedule.from(wrong)).toThrow(message);
  });

  it("throws for blocks of an unsupported fork", () => {
    const later = ForkSchedule.from({ ...config, amsterdamTime: 1000 });
    expect(later.rules(50n, 999n).isOsaka).toBe(true);
    expect(() => later.rules(50n, 1000n)).toThrow(/amsterdamTime/);
  });
});
