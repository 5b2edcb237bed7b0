import { expect, it } from "vitest";
import { fromHex } from "../../src/bytes/hex.ts";
import { Core } from "../../src/core/core.ts";
import type { CoreHost } from "../../src/core/imports.ts";
import { createMachine } from "../../src/execute/create-machine.ts";
import { ExecutionAborted } from "../../src/execute/errors.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import { MemoryState } from "../execute/memory-state.ts";
import { accounts, block, contract, machineWith, message, rulesAt, sender } from "../execute/programs.ts";

const host: CoreHost = {
  step: () => {},
  enter: () => {},
  exit: () => {},
  isTimeUp: () => 0,
  precompile: () => undefined,
};

/** A core with a contract that counts down from its input, and functions to run it. */
function counting(afterGas: bigint) {
  const core = new Core(host, { afterGas });
  const state = new MemoryState(accounts({ "5e": "", c0de: "5f355b60019003806002575a5f5260205ff3" }));
  const begin = (fork: "cancun" | "osaka") => core.begin(block, rulesAt(fork), state, new Map());
  const run = (times: number) => {
    core.exports.beginTransaction(0);
    const data = fromHex(`0x${times.toString(16).padStart(64, "0")}`);
    return core.execute({ from: sender, to: contract, value: 0n, data, gas: 10_000_000n });
  };
  return { core, begin, run };
}

it("a contract is translated in the background once it has used enough gas, with the same results", async () => {
  const { core, begin, run } = counting(1_000_000n);
  begin("osaka");
  const first = run(50_000);
  expect(core.exports.table.length).toBe(1);
  run(50_000);
  await expect.poll(() => core.exports.table.length).toBeGreaterThan(1);
  expect(run(50_000)).toEqual(first);
  // Translations contain the gas costs of one fork, so they are dropped when the fork changes.
  expect(core.exports.table.get(1)).not.toBeNull();
  begin("cancun");
  expect(core.exports.table.get(1)).toBeNull();
  expect(run(50_000)).toEqual(first);
});

it("contracts with thousands of jump targets give the same results with and without translation", () => {
  const codes = {
    // Every byte is a jump destination.
    c0de: "5b".repeat(24_576),
    // There is a conditional jump at every fifth byte, each with a full stack to save.
    beef: `${"5a".repeat(60)}${"5a61001057".repeat(4_900)}`,
  };
  const { machine } = machineWith(codes, { translate: { afterGas: 0n } });
  const { machine: interpreter } = machineWith(codes);
  for (const to of [contract, fromHex(`0x${"beef".padStart(40, "0")}`)])
    expect(machine.call(message({ to }))).toEqual(interpreter.call(message({ to })));
});

it("translated loops are aborted at their deadline, too", () => {
  const { machine } = machineWith({ c0de: "5b5f56" }, { translate: { afterGas: 0n } });
  let asked = 0;
  const run = () => machine.call(message({ gasLimit: 1n << 60n }), { shouldAbort: () => ++asked > 3 });
  expect(run).toThrow(ExecutionAborted);
});

it("a translated contract reports each step to a tracer, as the interpreter does", () => {
  const code = "5f355b60019003806002575a5f5260205ff3";
  const data = fromHex(`0x${"3".padStart(64, "0")}`);
  const traces = [false, { afterGas: 0n }].map((translate) => {
    const machine = createMachine({ precompiles, translate });
    machine.begin(block, rulesAt("osaka"), new MemoryState(accounts({ "5e": "", c0de: code })));
    machine.call(message({ data }));
    const steps: string[] = [];
    machine.call(message({ data }), {
      tracer: { step: ({ pc, gas, stackSize }) => steps.push(`${pc} ${gas} ${stackSize}`) },
    });
    return steps;
  });
  expect(traces[0]?.length).toBeGreaterThan(20);
  expect(traces[1]).toEqual(traces[0]);
});
