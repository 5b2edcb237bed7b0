/** Tests which sets of signatures prove that two thirds have voted. */
import { describe, expect, it } from "vitest";
import { isCommitted, isPolka } from "../src/core/check.ts";
import { voteSignBytes } from "../src/core/sign-bytes.ts";
import type { Commit, Vote } from "../src/core/types.ts";
import { createValidators } from "../src/core/validators.ts";
import { keyOf, signAs, simCrypto } from "./sim/crypto.ts";

const rules = { chainId: "test", crypto: simCrypto, maxPayloadBytes: 10, maxExtensionBytes: 20, evidenceHeights: 5 };
const validators = createValidators([1, 2, 3, 4].map((n) => ({ publicKey: keyOf(n), power: 10 })));
const at = { height: 1, round: 0, hash: "block" };

function voteOf(n: number, type: Vote["type"], changes: Partial<Vote> = {}, chainId = "test"): Vote {
  const [validator, vote] = [keyOf(n), { type, ...at, ...changes }];
  return { ...vote, validator, signature: signAs(validator, voteSignBytes(chainId, vote)) };
}

const commitOf = (votes: readonly Vote[]): Commit => ({
  ...at,
  signatures: votes.map(({ validator, signature }) => ({ validator, signature })),
});
const known = commitOf([1, 2, 3].map((n) => voteOf(n, "precommit")));

describe.each<[string, Vote["type"], (votes: readonly Vote[]) => boolean]>([
  ["a commit", "precommit", (votes) => isCommitted(rules, validators, commitOf(votes))],
  [
    "a commit for a block that already has a verified commit",
    "precommit",
    (votes) => isCommitted(rules, validators, commitOf(votes), known),
  ],
  ["a polka", "prevote", (votes) => isPolka(rules, validators, votes, at)],
])("%s", (_, type, isValid) => {
  const votesOf = (...voters: number[]) => voters.map((n) => voteOf(n, type));

  it("needs the votes of three validators among four", () => {
    expect([isValid(votesOf(1, 2)), isValid(votesOf(1, 2, 3)), isValid(votesOf(4, 2, 1))]).toEqual([false, true, true]);
  });

  it.each([
    ["a second vote of one validator", voteOf(1, type)],
    ["a non-validator's vote", voteOf(5, type)],
    ["a vote with another validator's signature", { ...voteOf(4, type), validator: keyOf(3) }],
    ["a vote of the other type", voteOf(3, type === "prevote" ? "precommit" : "prevote")],
    ["a vote for another block", voteOf(3, type, { hash: "other" })],
    ["a vote for nil", voteOf(3, type, { hash: undefined })],
    ["a vote of another round", voteOf(3, type, { round: 1 })],
    ["a vote of another height", voteOf(3, type, { height: 2 })],
    ["a vote of another chain", voteOf(3, type, {}, "other")],
  ])("does not count %s", (_, third) => {
    expect(isValid([...votesOf(1, 2), third])).toBe(false);
  });
});
