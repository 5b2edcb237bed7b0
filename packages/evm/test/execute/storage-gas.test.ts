import { expect, it } from "vitest";
import type { ForkName } from "../../src/forks/rules.ts";
import { contract, machineWith, message } from "./programs.ts";

/**
 * A slot's value, the values that are then written to it, and the resulting gas and refunds according to the tables of
 * EIP-1283, 2200 and 3529.
 */
const table: readonly (readonly [
  before: number,
  writes: string,
  ...results: readonly (readonly [number, number])[],
])[] = [
  [0, "00", [412, 0], [1612, 0], [212, 0]],
  [0, "01", [20212, 0], [20812, 0], [20112, 0]],
  [0, "10", [20212, 19800], [20812, 19200], [20112, 19900]],
  [0, "12", [20212, 0], [20812, 0], [20112, 0]],
  [0, "11", [20212, 0], [20812, 0], [20112, 0]],
  [1, "00", [5212, 15000], [5812, 15000], [3012, 4800]],
  [1, "01", [5212, 4800], [5812, 4200], [3012, 2800]],
  [1, "02", [5212, 0], [5812, 0], [3012, 0]],
  [1, "20", [5212, 15000], [5812, 15000], [3012, 4800]],
  [1, "23", [5212, 0], [5812, 0], [3012, 0]],
  [1, "21", [5212, 4800], [5812, 4200], [3012, 2800]],
  [1, "22", [5212, 0], [5812, 0], [3012, 0]],
  [1, "10", [5212, 15000], [5812, 15000], [3012, 4800]],
  [1, "12", [5212, 0], [5812, 0], [3012, 0]],
  [1, "11", [412, 0], [1612, 0], [212, 0]],
  [0, "101", [40218, 19800], [40818, 19200], [40118, 19900]],
  [1, "010", [10218, 19800], [10818, 19200], [5918, 7600]],
];
const forks: readonly ForkName[] = ["constantinople", "istanbul", "london"];

it.each(table)(
  "SSTORE on a slot with %i, for each digit of %s, costs what the EIPs say",
  (before, writes, ...results) => {
    const code = [...writes].map((value) => `600${value}600055`).join("");
    const measured = forks.map((fork) => {
      const { machine } = machineWith({ c0de: code }, { fork, storage: { "0x0": `0x${before}` } });
      let gas = 0n;
      let refund = 0n;
      const tracer = {
        step: (step: { refund: bigint }) => {
          refund = step.refund;
        },
        cost: (cost: bigint) => {
          gas += cost;
        },
      };
      // The tables of the later forks assume that the slot is warm.
      const accessList = [{ address: contract, storageKeys: [new Uint8Array(32)] }];
      const { status } = machine.call(message(fork === "london" ? { accessList } : {}), { tracer });
      expect(status).toBe(1);
      return [Number(gas), Number(refund)];
    });
    expect(measured).toEqual(results);
  },
);
