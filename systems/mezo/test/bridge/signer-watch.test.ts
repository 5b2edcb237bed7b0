import { expect, it } from "vitest";
import { SignerWatch } from "../../src/bridge/signer-watch.ts";

const signers = { accounts: [..."abcdef"], threshold: 5, asOf: 0n };
const poolOf = (names: string) => ({ chainId: 1n, time: 0n, validators: [...names], privileged: [...names] });
function watching(attendance = {}) {
  const watch = new SignerWatch();
  watch.update({ chainId: 1n, token: new Uint8Array(20) }, { signers, finalSigners: signers, ...attendance });
  return watch;
}

it("an unresponsive signer does not count towards the quorum when another wants to leave, but may leave itself", () => {
  expect(watching({ active: [..."abcdef"] }).leaveRefusal("a", poolOf("abcdef"))).toBeUndefined();
  const watch = watching({ active: [..."abcde"], silent: ["f"] });
  expect(watch.leaveRefusal("a", poolOf("abcdef"))).toContain("Not heard from: f.");
  expect(watch.leaveRefusal("f", poolOf("abcdef"))).toBeUndefined();
});

it("an unresponsive signer may not leave while too few others sign, since it may come back", () => {
  const watch = watching({ active: [..."abcd"], silent: [..."ef"] });
  expect(watch.leaveRefusal("f", poolOf("abcdef"))).toContain("Not heard from: e.");
});

it("after the sidecar starts, a signer counts towards the quorum only once it has been seen active", () => {
  expect(watching({ active: [..."abcde"] }).leaveRefusal("a", poolOf("abcdef"))).toContain("Not heard from: f.");
  // A former validator may be signing too, so it is not known that they are too few already.
  expect(watching({ active: [..."abcd"] }).leaveRefusal("a", poolOf("abcd"))).toContain("could not be paid");
  expect(watching({ active: [..."abcd"], silent: [..."ef"] }).leaveRefusal("a", poolOf("abcd"))).toBeUndefined();
});

it("former validators count towards the bridge's signer quorum while they still sign", () => {
  expect(watching().problem(poolOf("abcd"))).toContain("only 4 of its signers are validators");
  expect(watching({ active: ["e"] }).problem(poolOf("abcd"))).toBeUndefined();
});
