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
    ["by a key that its own key history has replaced", () => opened(b, abc)],
    ["whose succession an earlier key has signed", () => opened(thief, withRotation(ab, to(thief, 20n), 1n, a))],
    ["whose succession is for another chain", () => opened(b, ab, 2n)],
    ["whose heights go down", () => opened(c, withRotation(ab, to(c, 9n), 1n, b))],
    ["whose key history is cut short", () => opened(b, { ...ab, encoded: ab.encoded.subarray(0, -1) })],
    [
      "that somebody has given another past",
      () => {
        const { encoded } = withRotation(undefined, to(b, 10n), 1n, thief);
        return openBlockSeal(HASH, 1n, concat(sealBlock(HASH, 1n, b, ab).subarray(0, 65), encoded));
      },
    ],
    [
      "with too many successions",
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
