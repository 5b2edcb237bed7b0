import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Message } from "../src/core/types.ts";
import { decodeMessage, encodeMessage } from "../src/driver/codec.ts";

const vote = { type: "precommit", height: 3, round: 1, hash: "ab", validator: "cd", signature: "ef" } as const;
const extended = { ...vote, extension: { data: "bWU=", signature: "gh" } };
const { type: _, height: __, round: ___, hash: ____, ...signature } = extended;
const commit = { height: 3, round: 1, hash: "ab", signatures: [signature] };
const header = {
  height: 4,
  time: 5,
  proposer: "a",
  previous: "b",
  appHash: "",
  validators: "c",
  lastCommit: "d",
  evidence: "e",
  payload: "f",
};
const block = {
  header,
  lastCommit: commit,
  evidence: [{ first: vote, second: { ...vote, signature: "x" } }],
  payload: Buffer.from([0, 255, 10]),
};
const messages: readonly Message[] = [
  { type: "vote", vote: extended },
  {
    type: "proposal",
    proposal: { height: 4, round: 0, validRound: -1, hash: "ab", signature: "s" },
    block,
    proof: [vote],
  },
  { type: "block", block },
  { type: "decided", block, commit },
  { type: "status", height: 4, round: -1, hasProposal: false, blocks: ["ab"], prevotes: "01", precommits: "" },
  { type: "ask-proposal", height: 4, round: 2 },
  { type: "ask-block", height: 4, hash: "ab" },
  { type: "ask-decided", height: 4 },
];

describe("consensus messages", () => {
  it.each(messages)("survive a round trip: $type", (message) => {
    expect(decodeMessage(encodeMessage(message))).toEqual(message);
  });

  it("that were altered or truncated are refused, or still decode to valid messages", async () => {
    const change = fc.record({
      which: fc.nat(messages.length - 1),
      at: fc.nat(),
      byte: fc.nat(255),
      isCut: fc.boolean(),
    });
    await fc.assert(
      fc.property(change, ({ which, at, byte, isCut }) => {
        const bytes = encodeMessage(messages[which] as Message);
        const place = at % bytes.length;
        bytes[place] = byte;
        try {
          const decoded = decodeMessage(isCut ? bytes.subarray(0, place) : bytes);
          expect(messages.map(({ type }) => type)).toContain(decoded.type);
        } catch (error) {
          expect(error).toMatchObject({ code: "protocol" });
        }
      }),
      { numRuns: 2000 },
    );
  });

  it.each([
    [
      "a text with a line break, which could shift the signed fields",
      { type: "vote", vote: { ...vote, hash: "a\nb" } },
    ],
    ["a string in place of a number", { type: "ask-decided", height: "4" }],
    ["too many votes", { ...messages[1], proof: Array(1001).fill(vote) }],
    ["a type that is a property of Object.prototype", { type: "constructor" }],
  ])("are refused with %s", (_, message) => {
    expect(() => decodeMessage(encodeMessage(message as never))).toThrow(expect.objectContaining({ code: "protocol" }));
  });
});
