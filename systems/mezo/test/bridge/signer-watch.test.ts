import { expect, it } from "vitest";
import { SignerWatch } from "../../src/bridge/signer-watch.ts";

const signers = { accounts: [..."abcdef"], threshold: 5, asOf: 0n };
const poolOf = (names: string) => ({ chainId: 1n, time: 0n, validators: [...names], privileged: [...names] });
function watching(attendance = {}) {
  const watch = new SignerWatch();
  watch.note({ chainId: 1n, token: new Uint8Array(20) }, { signers, finalSigners: signers, ...attendance });
  return watch;
}

it("a signer that is silent can't replace one that leaves, and may go itself", () => {
  expect(watching().leaveRefusal("a", poolOf("abcdef"))).toBeUndefined();
  expect(watching({ silent: ["f"] }).leaveRefusal("a", poolOf("abcdef"))).toContain("Not heard from: f.");
  expect(watching({ silent: ["f"] }).leaveRefusal("f", poolOf("abcdef"))).toBeUndefined();
});

it("former validators count while they sign", () => {
  expect(watching().problem(poolOf("abcd"))).toContain("only 4 of its signers are validators");
  expect(watching({ active: ["e"] }).problem(poolOf("abcd"))).toBeUndefined();
});
