import { expect, it } from "vitest";
import { checkStandard } from "../../src/mempool/policy/standard.ts";

const limits = { dustFeeRate: 3000, maxDataBytes: 83, allowsBareMultisig: true };

function checkOutput(scriptHex: string, value: number) {
  const outputs = [{ value, script: Buffer.from(scriptHex, "hex") }];
  return checkStandard({ version: 2, inputs: [], outputs, lockTime: 0 }, limits);
}

it("an output to a version 0 witness program is standard only with 20 or 32 bytes", () => {
  const check = (opcode: string, bytes: number) =>
    checkOutput(opcode + Buffer.from([bytes]).toString("hex") + "ab".repeat(bytes), 1000);
  for (const bytes of [20, 32]) expect(check("00", bytes)).toBeUndefined();
  for (const bytes of [2, 19, 21, 33, 40]) {
    expect(check("00", bytes)).toBe("scriptpubkey");
    expect(check("51", bytes)).toBeUndefined();
  }
});

it("a pay-to-anchor output of less than 240 satoshis is dust", () => {
  expect([0, 239, 240].map((value) => checkOutput("51024e73", value))).toEqual(["dust", "dust", undefined]);
});
