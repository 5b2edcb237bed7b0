/** Whatever validators send, nothing may be minted twice, out of order, or without both majorities. */
import { isDeepStrictEqual } from "node:util";
import { encodeRlp } from "@coracle/evm";
import { Random } from "@coracle/sim";
import { describe, expect, it } from "vitest";
import { agreedLocks } from "../../src/bridge/agreement.ts";
import { decodeExtension, encodeExtension, MAX_LOCKS } from "../../src/bridge/extension.ts";

const recipient = (byte) => new Uint8Array(20).fill(byte);
const lock = (sequence, amount = 5) => ({
  sequence: BigInt(sequence),
  recipient: recipient(1),
  amount: BigInt(amount),
});
const locks = (from, to) => Array.from({ length: to - from + 1 }, (_, index) => lock(from + index));
const numbers = (found) => found.map(({ sequence }) => Number(sequence));

/**
 * Validators `p0`, `p1`... have the privilege, `o0`, `o1`... don't. Each has a power of 1, and sends what `sent` has
 * for it.
 */
function votes(sent) {
  const voters = Object.keys(sent).map((publicKey) => ({ publicKey, power: 1 }));
  const extensions = voters.flatMap((validator) => {
    const found = sent[validator.publicKey];
    return found ? [{ validator, data: found instanceof Uint8Array ? found : encodeExtension(found) }] : [];
  });
  return { voters, extensions };
}
const isPrivileged = (publicKey) => publicKey.startsWith("p");
const agreed = (lastMinted, sent) => numbers(agreedLocks(votes(sent), BigInt(lastMinted), isPrivileged));

describe("deposits are minted", () => {
  const three = locks(4, 6);

  it("when over two thirds of the bridge validators, and of the others, report the same deposit", () => {
    expect(agreed(3, { p0: three, p1: three, p2: three, p3: undefined, o0: three })).toEqual([4, 5, 6]);
    // Exactly two thirds are too few.
    expect(agreed(3, { p0: three, p1: three, p2: undefined, o0: three })).toEqual([]);
    expect(agreed(3, { p0: three, o0: three, o1: three, o2: undefined })).toEqual([]);
    expect(agreed(3, { p0: undefined, o0: three, o1: three, o2: three })).toEqual([]);
  });

  it("never without bridge validators, and on their votes alone if there are no other validators", () => {
    expect(agreed(3, { o0: three, o1: three })).toEqual([]);
    expect(agreed(3, { p0: three, p1: three, p2: three, p3: undefined })).toEqual([4, 5, 6]);
  });

  it("in sequence after the last minted one, up to the first that is missing or disputed", () => {
    expect(agreed(4, { p0: three, o0: three })).toEqual([5, 6]);
    expect(agreed(2, { p0: three, o0: three })).toEqual([]);
    expect(agreed(6, { p0: three, o0: three })).toEqual([]);
    expect(agreed(3, { p0: three, o0: [lock(4), lock(5, 6), lock(6)] })).toEqual([4]);
    expect(agreed(3, { p0: three, o0: [{ ...lock(4), recipient: recipient(2) }, lock(5)] })).toEqual([]);
  });

  it("by voting power, not by the number of validators", () => {
    const [many, few] = [
      { publicKey: "p0", power: 7 },
      { publicKey: "p1", power: 3 },
    ];
    const by = (validator) => ({ voters: [many, few], extensions: [{ validator, data: encodeExtension(three) }] });
    expect(numbers(agreedLocks(by(many), 3n, isPrivileged))).toEqual([4, 5, 6]);
    expect(agreedLocks(by(few), 3n, isPrivileged)).toEqual([]);
  });

  it("exactly once, in order, and with both majorities, whatever dishonest validators send", () => {
    const random = new Random(7);
    const truth = locks(1, 60);
    const lies = truth.map((one) => ({ ...one, amount: 999n }));
    const minted = [];
    /** Some validators know more than others, some are away, and some send rubbish. */
    const honest = () => {
      const from = Math.max(0, minted.length - random.int(3));
      return random.int(8) > 0 ? truth.slice(from, from + random.int(MAX_LOCKS + 1)) : undefined;
    };
    const dishonest = () =>
      [
        lies.slice(minted.length, minted.length + 5),
        [...truth.slice(0, 3), ...truth.slice(0, 3)],
        new Uint8Array(random.int(60)).map(() => random.int(256)),
        truth.slice(random.int(60)),
      ][random.int(4)];
    for (let block = 0; block < 400; block++) {
      const members = ["p0", "p1", "p2", "p3", "o0", "o1", "o2", "o3"];
      const sent = votes(
        Object.fromEntries(members.map((name) => [name, name.endsWith("3") ? dishonest() : honest()])),
      );
      const found = agreedLocks(sent, BigInt(minted.length), isPrivileged);
      for (const one of found) {
        const confirming = sent.extensions
          .filter(({ data }) => decodeExtension(data)?.some((other) => isDeepStrictEqual(other, one)))
          .map(({ validator }) => isPrivileged(validator.publicKey));
        for (const group of [true, false])
          expect(confirming.filter((other) => other === group).length).toBeGreaterThan(2);
      }
      minted.push(...found);
    }
    expect(minted).toEqual(truth.slice(0, minted.length));
    expect(minted.length).toBeGreaterThan(20);
  });
});

describe("a vote extension", () => {
  it("survives a round trip, and is empty without deposits", () => {
    expect(decodeExtension(encodeExtension(locks(9, 18)))).toEqual(locks(9, 18));
    expect(encodeExtension([])).toHaveLength(0);
    expect(decodeExtension(new Uint8Array())).toEqual([]);
  });

  const item = (...parts) => encodeRlp([parts]);
  it.each([
    ["too many deposits", encodeExtension(locks(1, 11))],
    ["a gap in the sequence numbers", encodeExtension([lock(1), lock(3)])],
    ["a duplicate deposit", encodeExtension([lock(1), lock(1)])],
    ["an amount of 0", encodeExtension([lock(1, 0)])],
    ["the sequence number 0", encodeExtension([lock(0)])],
    ["an amount of 2^128", item(1, recipient(1), 2n ** 128n)],
    ["leading zeros", item(1, recipient(1), Uint8Array.of(0, 5))],
    ["a short recipient", item(1, new Uint8Array(19), 5)],
    ["a field too many", item(1, recipient(1), 5, 5)],
    ["an empty list", encodeRlp([])],
    ["an RLP value that is not a list", encodeRlp(5n)],
    ["nested lists", encodeRlp([[[[[[]]]]]])],
    ["invalid RLP", Uint8Array.of(0xff, 1)],
  ])("is refused with %s", (_, extension) => {
    expect(decodeExtension(extension)).toBeUndefined();
  });
});
