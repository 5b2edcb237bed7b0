import * as fc from "fast-check";
import { expect, it } from "vitest";
import { createMachine } from "../../src/execute/create-machine.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";
import { MemoryState } from "./memory-state.ts";
import { accounts, address, block, contract, rulesAt, sender } from "./programs.ts";
import { callable, program } from "./random-program.ts";

const rules = rulesAt("prague");
const free = { ...block, baseFee: 0n, blobBaseFee: 0n };

it("a call gives the same result whether or not other calls ran before it on the same block", async () => {
  const [kept, fresh] = [createMachine({ precompiles }), createMachine({ precompiles })];
  const codes = fc.tuple(...callable.map(() => program));
  const order = fc.array(fc.nat(callable.length - 1), { minLength: 2, maxLength: 6 });
  await fc.assert(
    fc.property(codes, order, fc.bigInt(30_000n, 400_000n), (programs, calls, gasLimit) => {
      const state = new MemoryState(
        accounts(Object.fromEntries(callable.map((digits, index) => [digits, programs[index]]))),
      );
      for (const index of calls) {
        const message = { from: sender, to: address(callable[index]), gasLimit };
        kept.beginCalls(free, rules, state);
        fresh.begin(free, rules, state);
        expect(kept.call(message)).toEqual(fresh.call(message));
      }
    }),
    { numRuns: 50 },
  );
});

it("calls do not see cached values or changes from another state", () => {
  const machine = createMachine({ precompiles });
  // A state whose contract returns the value of slot 0.
  const holding = (value: string) => {
    const there = accounts({ c0de: "5f545f5260205ff3" });
    return new MemoryState({ ...there, [named]: { ...there[named], storage: { "0x0": value } } });
  };
  const read = (state: MemoryState) => {
    machine.beginCalls(free, rules, state);
    return machine.call({ from: sender, to: contract, gasLimit: 100_000n }).output.at(-1);
  };
  const [first, second] = [holding("0x5"), holding("0x7")];
  expect([read(first), read(second), read(first)]).toEqual([5, 7, 5]);
  machine.addBalance(contract, 1n);
  read(first);
  expect(machine.changes().accounts).toEqual([]);
});
const named = `0x${Buffer.from(contract).toString("hex")}`;
