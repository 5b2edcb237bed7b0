import { addressOfKey, concat } from "@coracle/evm";
import { describe, expect, it } from "vitest";
import { accountAt, decodeKeyHistory, MAX_ROTATIONS, maySeal, withRotation } from "../../src/leader/key-history.ts";
import { openBlockSeal, sealBlock } from "../../src/leader/seal.ts";

const keyOf = (byte: number) => new Uint8Array(32).fill(byte);
const [a, b, c, thief] = [1, 2, 3, 4].map(keyOf);
const HASH = keyOf(7);
const to = (key: Uint8Array, firstHeight: bigint) => ({ account: addressOfKey(key), firstHeight });
const ab = withRotation(undefined, to(b, 10n), 1n, a);
const abc = withRotation(ab, to(c, 20n), 1n, b);
const opened = (key, keyHistory, chainId = 1n) =>
  openBlockSeal(HASH, chainId, sealBlock(HASH, chainId, key, keyHistory));

describe("a seal (the sequencers' signature)", () => {
  it("contains only the signature while the key has never been rotated", () => {
    expect(sealBlock(HASH, 1n, a)).toHaveLength(65);
    expect(opened(a, undefined)).toEqual({ first: addressOfKey(a), signer: addressOfKey(a) });
  });

  it("proves that its signer's key descends by rotations from the rollup's first key", () => {
    expect(opened(c, abc)).toMatchObject({ first: addressOfKey(a), signer: addressOfKey(c) });
    const { rotations } = decodeKeyHistory(abc.encoded);
    expect(rotations).toEqual([to(b, 10n), to(c, 20n)]);
    expect([9n, 10n, 19n, 20n].map((height) => accountAt(abc, height))).toEqual([a, b, b, c].map(addressOfKey));
  });

  it.each([
    ["if its own key history has replaced its signer", () => opened(b, abc)],
    ["if a retired key signed its rotation", () => opened(thief, withRotation(ab, to(thief, 20n), 1n, a))],
    ["if its key rotation is for another chain", () => opened(b, ab, 2n)],
    ["if its rotation heights decrease", () => opened(c, withRotation(ab, to(c, 9n), 1n, b))],
    ["if its key history is truncated", () => opened(b, { ...ab, encoded: ab.encoded.subarray(0, -1) })],
    [
      "if its key history was swapped for another",
      () => {
        const { encoded } = withRotation(undefined, to(b, 10n), 1n, thief);
        return openBlockSeal(HASH, 1n, concat(sealBlock(HASH, 1n, b, ab).subarray(0, 65), encoded));
      },
    ],
    [
      "with too many key rotations",
      () => {
        let keyHistory = ab;
        for (let count = 0; count < MAX_ROTATIONS; count++) keyHistory = withRotation(keyHistory, to(b, 10n), 1n, b);
        return opened(b, keyHistory);
      },
    ],
  ])("is invalid %s", (_, open) => expect(open()).toBeUndefined());
});

it("a replaced key can sign only blocks from before its rotation, and can't name a second successor", () => {
  const rival = withRotation(undefined, to(thief, 30n), 1n, a);
  const allowed = (keyHistory, known) => [9n, 10n, 19n, 20n].filter((height) => maySeal(keyHistory, height, known));
  expect(allowed(undefined, abc)).toEqual([9n]);
  expect(allowed(ab, abc)).toEqual([9n, 10n, 19n]);
  // A rebuild seals all blocks again with the newest key.
  expect(allowed(abc, ab)).toEqual([9n, 10n, 19n, 20n]);
  expect(allowed(rival, ab)).toEqual([]);
});
