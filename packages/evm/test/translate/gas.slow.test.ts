import { expect, it } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import type { TransactionResult } from "../../src/types.ts";
import { machineWith, message } from "../execute/programs.ts";

const show = (result: TransactionResult | undefined) =>
  result && `${result.error} ${result.gasUsed} ${result.gasRefunded} ${toHex(result.output)} ${result.logs.length}`;

/**
 * Each program has cheap instructions after the one that depends on the remaining gas, or that fails for another
 * reason.
 */
const programs = {
  "writing a warm slot": "5f545f555f54600101600201600301505f5f55600160020150",
  "a log": "60205fa0600160020160030150",
  "RETURNDATACOPY out of bounds": "5f515060205f5f3e600160020150",
  "reading the gas": "5a5f525a602052600160020160030160403590505f5160205103605260205ff3",
  "a call": "5f5f5f5f5f61beef5af15f5260205ff3",
  "memory that grows": "60ff8060081b525f5ffd",
  "an unknown instruction": "600160020150600160020150610400510c",
  "an invalid jump destination": "60016002016103e85156",
};

it.each(Object.entries(programs))("translated code runs out of gas as interpreted code does: %s", (_, code) => {
  const codes = { c0de: code, beef: "5a5f5260205ff3" };
  const machines = [undefined, { afterGas: 0n }].map((translate) => machineWith(codes, { translate }).machine);
  const run = (gas: bigint) => machines.map((machine) => machine.call(message({ gasLimit: 21_000n + gas })));
  const [enough] = run(100_000n);
  const spent = (enough?.gasUsed ?? 0n) + (enough?.gasRefunded ?? 0n) - 21_000n;
  // Writing a slot requires more gas than it uses.
  const max = spent === 100_000n ? 600n : spent + 2_400n;
  const seen = new Set<string | undefined>();
  for (let gas = max > 3_000n ? max - 3_000n : 0n; gas <= max; gas++) {
    const [expected, found] = run(gas);
    expect(`${gas}: ${show(found)}`).toBe(`${gas}: ${show(expected)}`);
    seen.add(expected?.error);
  }
  // With little gas the program ran out of it. With more, it succeeded or failed for another reason.
  expect(seen.size).toBeGreaterThan(1);
});
