import { describe, expect, it } from "vitest";
import { scriptOfAddress } from "../../src/address/address.ts";
import { regtest } from "../../src/consensus/params.ts";
import { runToEnd } from "../../src/time-slices.ts";
import { type BuildOptions, buildTransaction, type SpendableCoin } from "../../src/wallet/spend/build.ts";
import { type SelectionGoal, selectCoins } from "../../src/wallet/spend/select.ts";
import { buildSweep } from "../../src/wallet/spend/sweep.ts";
import { dustLimit, keyInputWeight } from "../../src/wallet/spend/weights.ts";

const script = scriptOfAddress("mipcBbFg9gMiCh81Kj8tqqdgoZub1ZJRfn", regtest);
const changeScript = Buffer.concat([Buffer.of(0, 20), Buffer.alloc(20, 1)]);
const goal: SelectionGoal = {
  target: 100_000,
  feeRate: 10,
  changeFee: 310,
  costOfChange: 990,
  minChange: 294,
  maxWeight: 400_000,
};
const build = (given: BuildOptions) => runToEnd(buildTransaction(given));
/** A coin with this effective value at 10 satoshis per byte. */
const worth = (effective: number) => ({
  coin: effective,
  value: effective + (keyInputWeight.bech32 / 4) * 10,
  weight: keyInputWeight.bech32,
});
const chosen = (values: readonly number[], changes: Partial<SelectionGoal> = {}) => {
  const selection = runToEnd(selectCoins(values.map(worth), { ...goal, ...changes }));
  return (
    selection && {
      coins: selection.coins.map(({ coin }) => coin).sort((a, b) => b - a),
      hasChange: selection.hasChange,
    }
  );
};

describe("coin selection", () => {
  it("finds a set without change where there is one", () => {
    expect(chosen([70_000, 61_000, 39_500, 10_000, 500_000])).toEqual({ coins: [61_000, 39_500], hasChange: false });
    expect(chosen([100_000, 60_000, 40_000])).toEqual({ coins: [100_000], hasChange: false });
  });

  it("takes the changeless set with the least excess", () => {
    expect(chosen([100_900, 60_000, 40_001, 30])).toEqual({ coins: [60_000, 40_001], hasChange: false });
  });

  it("falls back to the smallest single coin that suffices with change", () => {
    expect(chosen([900_000, 300_000, 50_000, 20_000])).toEqual({ coins: [300_000], hasChange: true });
  });

  it("takes the largest coins first if no single coin suffices", () => {
    expect(chosen([50_000, 41_000, 33_000, 20_500])).toEqual({ coins: [50_000, 41_000, 33_000], hasChange: true });
  });

  it("never takes coins with a negative effective value", () => {
    expect(chosen([99_000, -10, -5, 1_000])).toEqual({ coins: [99_000, 1_000], hasChange: false });
    expect(chosen([-10, -20])).toBeUndefined();
  });

  it("fails if funds are insufficient or the inputs exceed the weight limit", () => {
    expect(chosen([50_000, 49_999])).toBeUndefined();
    expect(chosen(new Array(500).fill(250), { maxWeight: 100_000 })).toBeUndefined();
  });

  it("terminates on 200 similar coins without an exact match", () => {
    const awkward = Array.from({ length: 200 }, (_, at) => 1_000_003 + at * 7);
    expect(chosen(awkward, { target: 50_000_000 })?.hasChange).toBe(true);
  });
});

describe("building a transaction", { timeout: 60_000 }, () => {
  const coin = (value: number, weight = keyInputWeight.bech32): SpendableCoin => ({
    outpoint: { hash: Buffer.alloc(32, 2), index: 0 },
    value,
    script: changeScript,
    weight,
  });
  const options: BuildOptions = {
    payments: [{ value: 100_000, script, paysFee: false }],
    mustSpend: [],
    maySpend: [coin(150_000)],
    feeRate: 10,
    changeScript,
    changeInputWeight: keyInputWeight.bech32,
    replaceable: true,
    lockTime: 7,
    random: () => 0,
  };
  const sumOf = (values: readonly { readonly value: number }[]) => values.reduce((sum, { value }) => sum + value, 0);

  it("neither makes nor loses a satoshi, for any coins, rates and payments", () => {
    let state = 7;
    const random = (n: number): number => {
      state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
      return Math.floor((state / 2 ** 32) * n);
    };
    let [built, refused] = [0, 0];
    for (let round = 0; round < 1_500; round++) {
      const maySpend = Array.from({ length: 1 + random(30) }, () =>
        coin(300 + random(200_000), random(2) === 0 ? keyInputWeight.bech32 : keyInputWeight.bech32m),
      );
      const payments = Array.from({ length: 1 + random(4) }, () => ({
        value: 600 + random(60_000),
        script,
        paysFee: random(5) === 0,
      }));
      const feeRate = 1 + random(400) / 10;
      try {
        const result = build({ ...options, maySpend, payments, feeRate, random });
        built++;
        const outputs = sumOf(result.transaction.outputs);
        expect(sumOf(result.coins) - outputs).toBe(result.fee);
        expect(result.fee).toBeGreaterThanOrEqual(Math.floor(result.vsize * feeRate));
        expect(new Set(result.coins).size).toBe(result.coins.length);
        for (const output of result.transaction.outputs) expect(output.value).toBeGreaterThanOrEqual(dustLimit(output));
        if (payments.every(({ paysFee }) => !paysFee)) expect(outputs).toBeGreaterThanOrEqual(sumOf(payments));
      } catch (error) {
        refused++;
        expect(["insufficient", "bad-amount"]).toContain((error as { code?: string }).code);
      }
    }
    expect(built).toBeGreaterThan(500);
    expect(refused).toBeGreaterThan(50);
  });

  it("spends an address's coins together with avoidPartialSpends, at most 100 of them", () => {
    const at = (value: number, address: number) => ({ ...coin(value), script: Buffer.of(0, 20, address) });
    const maySpend = [at(130_000, 1), at(150_000, 1), at(900_000, 2), at(120_000, 1)];
    const values = (result: { readonly coins: readonly SpendableCoin[] }) => result.coins.map(({ value }) => value);
    expect(values(build({ ...options, maySpend }))).toEqual([120_000]);
    const avoidPartialSpends = true;
    expect(values(build({ ...options, maySpend, avoidPartialSpends }))).toEqual([130_000, 150_000, 120_000]);
    const many = Array.from({ length: 250 }, () => at(2_000, 1));
    expect(build({ ...options, maySpend: many, avoidPartialSpends }).coins).toHaveLength(100);
  });

  it("pays the fee for an unconfirmed ancestor only once if several inputs share it", () => {
    const ancestorFee = (coins: readonly unknown[]): number => (coins.length > 0 ? 10_000 : 0);
    const built = build({ ...options, maySpend: [coin(61_200), coin(61_200)], ancestorFee });
    expect(built.coins).toHaveLength(2);
    expect(built.fee).toBe(Math.ceil(built.vsize * 10) + 10_000);
  });

  it("adds change that is too small to the fee", () => {
    const { transaction, fee, changeIndex } = build({ ...options, maySpend: [coin(102_000)] });
    expect(transaction.outputs).toHaveLength(1);
    expect([fee, changeIndex]).toEqual([2_000, undefined]);
  });

  it("counts change that is too small towards a fee that is subtracted from the payment", () => {
    const payments = [{ value: 100_000, script, paysFee: true }];
    const built = build({ ...options, payments, maySpend: [coin(100_100)] });
    expect(built.fee).toBe(built.vsize * 10);
    expect(built.transaction.outputs).toEqual([{ value: 100_100 - built.fee, script }]);
  });

  it("keeps change that is worth spending at a low future fee rate", () => {
    // At 100 satoshis per byte, the payment costs 14,400 with change, which can be spent for 680 later.
    const built = build({ ...options, feeRate: 100, maySpend: [coin(117_000)] });
    expect(built.transaction.outputs).toHaveLength(2);
    expect(built.fee).toBe(built.vsize * 100);
  });

  it("refuses dust and invalid amounts", () => {
    for (const value of [0, 545, -1, 0.5, Number.NaN])
      expect(() => build({ ...options, payments: [{ value, script, paysFee: false }] })).toThrow(
        expect.objectContaining({ code: "bad-amount" }),
      );
    expect(dustLimit({ script })).toBe(546);
    expect(dustLimit({ script: changeScript })).toBe(294);
  });
});

describe("a sweep of all coins", () => {
  it.each([
    { replaceable: true, lockTime: 500, sequence: 0xfffffffd },
    { replaceable: false, lockTime: 500, sequence: 0xfffffffe },
    { replaceable: false, lockTime: 0, sequence: 0xffffffff },
  ])("has final inputs only without a lock time, which they would disable: %j", ({ sequence, ...options }) => {
    const outpoint = { hash: Buffer.alloc(32, 1), index: 0 };
    const { transaction } = buildSweep({
      ...options,
      coins: [{ outpoint, value: 100_000, script: changeScript, weight: keyInputWeight.bech32 }],
      recipients: [{ script, value: undefined, address: "" }],
      feeRate: 1,
      skipsUneconomic: false,
    });
    expect(transaction).toMatchObject({ lockTime: options.lockTime, inputs: [{ sequence }] });
  });
});
