import { expect, it } from "vitest";
import { MU_HASH_PRIME, muHashDigest, muHashElement, muHashProduct } from "../../src/chain/muhash.ts";
import { hashText } from "../../src/primitives/hash.ts";

const element = (first: number): bigint => muHashElement(Buffer.from([first, ...Buffer.alloc(31)]));

/** The inverse by Fermat's little theorem. Only tests remove elements from a set. */
function inverse(value: bigint): bigint {
  let [power, result] = [value, 1n];
  for (let left = MU_HASH_PRIME - 2n; left > 0n; left >>= 1n) {
    if (left & 1n) result = muHashProduct(result, power);
    power = muHashProduct(power, power);
  }
  return result;
}

it("MuHash matches the vector of Bitcoin Core's unit test, in any order of the elements", () => {
  const out = inverse(element(2));
  const expected = "10d312b100cbd32ada024a6646e40d3482fcff103668d2625f10002a607d5863";
  expect(hashText(muHashDigest([element(0), element(1), out].reduce(muHashProduct)))).toBe(expected);
  expect(hashText(muHashDigest([out, element(1), element(0)].reduce(muHashProduct)))).toBe(expected);
});

it("MuHash reduces modulo its prime: the prime plus one hashes like the empty set", () => {
  expect(muHashDigest(MU_HASH_PRIME + 1n)).toEqual(muHashDigest(1n));
});
