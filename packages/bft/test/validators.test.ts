import { describe, expect, it } from "vitest";
import { createValidators, ProposerRotation, rotate, withUpdates } from "../src/core/validators.ts";
import { keyOf } from "./sim/crypto.ts";

const [a, b, c] = [keyOf(1), keyOf(2), keyOf(3)];

describe("proposer rotation", () => {
  it("picks each validator in proportion to its voting power, and interleaves the turns", () => {
    let set = createValidators([
      { publicKey: a, power: 1 },
      { publicKey: b, power: 2 },
      { publicKey: c, power: 3 },
    ]);
    const turns = Array.from({ length: 12 }, () => {
      const turn = rotate(set);
      set = turn.set;
      return turn.proposer;
    });
    const countOf = (key) => turns.filter((proposer) => proposer === key).length;
    expect([a, b, c].map(countOf)).toEqual([2, 4, 6]);
    expect(turns.slice(0, 6)).toEqual(turns.slice(6));
    expect(turns.some((proposer, i) => proposer === turns[i + 1] && proposer === turns[i + 2])).toBe(false);
  });

  it("continues across the rounds of a height as it would across heights", () => {
    const set = createValidators([a, b, c].map((publicKey) => ({ publicKey, power: 1 })));
    expect(new ProposerRotation(set).proposerOf(1)).toBe(new ProposerRotation(rotate(set).set).proposerOf(0));
  });
});

describe("a validator set update", () => {
  const set = createValidators([a, b].map((publicKey) => ({ publicKey, power: 10 })));

  it("adds validators, changes their power and removes them", () => {
    const changed = withUpdates(set, [
      { publicKey: a, power: 0 },
      { publicKey: b, power: 5 },
      { publicKey: c, power: 7 },
    ]);
    expect(changed.members.map(({ publicKey, power }) => [publicKey, power])).toEqual([
      [b, 5],
      [c, 7],
    ]);
    expect(changed.total).toBe(12);
    expect(rotate(changed).proposer).toBe(b);
  });

  it.each([
    ["removing all validators", [a, b].map((publicKey) => ({ publicKey, power: 0 }))],
    ["a negative power", [{ publicKey: a, power: -1 }]],
    ["a malformed key", [{ publicKey: "a", power: 1 }]],
    ["a key twice", [a, a].map((publicKey) => ({ publicKey, power: 1 }))],
    ["too much power", [{ publicKey: a, power: 2 ** 40 }]],
  ])("refuses %s", (_, updates) => {
    expect(() => withUpdates(set, updates)).toThrow(expect.objectContaining({ code: "invalid" }));
  });
});
