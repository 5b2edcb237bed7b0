import * as fc from "fast-check";
import { expect, it } from "vitest";
import { createMachine } from "../../src/execute/create-machine.ts";
import type { ForkName } from "../../src/forks/rules.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import { MemoryState } from "../execute/memory-state.ts";
import { accounts, block, rulesAt, transaction } from "../execute/programs.ts";
import { code, input } from "./random-code.ts";

const machines = [false, { afterGas: 0n }].map((translate) => createMachine({ precompiles, translate }));
const plenty = 10_000_000n;

it.each<ForkName>(["berlin", "osaka"])("translated contracts behave like interpreted ones: %s", async (fork) => {
  /** Runs the contracts on both machines, and returns the gas that they used. */
  const race = (codes: readonly string[], data: Uint8Array, gasLimit: bigint): bigint => {
    const [first = "", second = "", third = ""] = codes;
    const state = new MemoryState(accounts({ "5e": "", c0de: first, beef: second, cafe: third }));
    const [expected, found] = machines.map((machine) => {
      machine.begin(block, rulesAt(fork), state);
      const result = machine.transact(transaction({ gasLimit, data }));
      return { result, changes: machine.changes() };
    });
    expect(found).toEqual(expected);
    const { gasUsed = 0n, gasRefunded = 0n } = expected?.result ?? {};
    return gasUsed + gasRefunded;
  };
  const min = race([], new Uint8Array(640).fill(1), plenty);
  await fc.assert(
    fc.property(fc.tuple(code, code, code), input, fc.nat(1000), (codes, data, part) => {
      const spent = race(codes, data, plenty);
      // In the first run, the gas ends somewhere on the way. In the second, only one unit is missing.
      race(codes, data, min + ((spent - min) * BigInt(part)) / 1000n);
      race(codes, data, spent > min ? spent - 1n : min);
    }),
    { numRuns: Number(process.env.RACE_RUNS ?? 40) },
  );
});
