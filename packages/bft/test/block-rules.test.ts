/** Breaks each rule of a block, and of the proofs for state sync, by itself. */
import { describe, expect, it } from "vitest";
import { blockProblem, MAX_EVIDENCE } from "../src/core/check.ts";
import { createBlock, extensionSignBytes, hashHeader, matchesHeader, voteSignBytes } from "../src/core/sign-bytes.ts";
import type { Block, ChainState, Commit, Evidence, Header, Vote } from "../src/core/types.ts";
import { createValidators } from "../src/core/validators.ts";
import { pack } from "../src/driver/codec.ts";
import { readOffer, readTrustedHeader } from "../src/driver/snapshots.ts";
import { keyOf, signAs, simCrypto } from "./sim/crypto.ts";

const rules = { chainId: "test", crypto: simCrypto, maxPayloadBytes: 10, maxExtensionBytes: 20, evidenceHeights: 5 };
const setOf = (...ids: number[]) => createValidators(ids.map((n) => ({ publicKey: keyOf(n), power: 10 })));
const validators = setOf(1, 2, 3, 4);
const hashOf = (header: Header) => hashHeader(simCrypto, header);

function voteOf(n: number, changes: Partial<Vote>): Vote {
  const vote = { type: "precommit", height: 9, round: 0, hash: "a", ...changes } as const;
  return { validator: keyOf(n), signature: signAs(keyOf(n), voteSignBytes("test", vote)), ...vote };
}

function commitOf(height: number, hash: string, signers = [1, 2, 3]): Commit {
  const votes = signers.map((n) => voteOf(n, { height, hash }));
  return { height, round: 0, hash, signatures: votes.map(({ validator, signature }) => ({ validator, signature })) };
}

const parts = { time: 900, proposer: keyOf(1), lastCommit: undefined, evidence: [], payload: Uint8Array.of(1) };
const start = { height: 8, hash: "8", time: 0, appHash: "", validators, lastValidators: validators, commit: undefined };
const previous = createBlock(simCrypto, start, parts).header;
const lastCommit = commitOf(9, hashOf(previous));
const chain: ChainState = { ...start, height: 9, hash: hashOf(previous), time: 900, commit: lastCommit };

const blockWith = (changes: Partial<Parameters<typeof createBlock>[2]>): Block =>
  createBlock(simCrypto, chain, { ...parts, time: 1000, lastCommit, ...changes });
const block = blockWith({});
const withHeader = (changes: Partial<Header>): Block => ({ ...block, header: { ...block.header, ...changes } });

const evidenceOf = (n: number, both: Partial<Vote> = {}, second: Partial<Vote> = {}): Evidence => ({
  first: voteOf(n, both),
  second: voteOf(n, { ...both, hash: "b", ...second }),
});
const offences = (count: number) => Array.from({ length: count }, (_, round) => evidenceOf(1, { round }));

function withExtension(data: string, signer = 1): Commit {
  const extension = { data, signature: signAs(keyOf(signer), extensionSignBytes("test", lastCommit, data)) };
  return { ...lastCommit, signatures: lastCommit.signatures.map((it, i) => (i === 0 ? { ...it, extension } : it)) };
}

describe("a block", () => {
  it.each<[string, Block]>([
    ["the longest payload", blockWith({ payload: new Uint8Array(10) })],
    ["another commit of the last block", blockWith({ lastCommit: commitOf(9, chain.hash, [2, 3, 4]) })],
    ["a signed extension in its commit", blockWith({ lastCommit: withExtension("bWU=") })],
    ["the maximum amount of evidence", blockWith({ evidence: offences(MAX_EVIDENCE) })],
    ["the oldest and the newest evidence", blockWith({ evidence: [5, 10].map((height) => evidenceOf(1, { height })) })],
  ])("may have %s", (_, right) => {
    expect(blockProblem(rules, chain, right)).toBeUndefined();
  });

  it.each<[string, Block]>([
    ["its height is not the next", withHeader({ height: 11 })],
    ["it does not follow the last block", withHeader({ previous: "other" })],
    ["its application hash differs", withHeader({ appHash: "other" })],
    ["its validators differ", withHeader({ validators: "other" })],
    ["its proposer is not a validator", withHeader({ proposer: keyOf(5) })],
    ["its time is not later", withHeader({ time: 900 })],
    ["its time is not later", withHeader({ time: 1000.5 })],
    ["its payload is too long", blockWith({ payload: new Uint8Array(11) })],
    ["its payload is not the one it names", { ...block, payload: Uint8Array.of(2) }],
    ["its commit is not the one it names", { ...block, lastCommit: commitOf(9, chain.hash, [2, 3, 4]) }],
    ["its evidence is not the one it names", { ...block, evidence: offences(1) }],
  ])("is refused if %s (%#)", (problem, wrong) => {
    expect(blockProblem(rules, chain, wrong)).toBe(problem);
  });

  it.each<[string, Commit | undefined]>([
    ["is missing", undefined],
    ["is for another height", commitOf(8, chain.hash)],
    ["is for another block", commitOf(9, "other")],
    ["has too few signatures", commitOf(9, chain.hash, [1, 2])],
    ["has an extension that another validator signed", withExtension("bWU=", 2)],
    ["has an extension that is too long", withExtension("A".repeat(36))],
  ])("is refused if the last block's commit %s", (_, lastCommit) => {
    expect(blockProblem(rules, chain, blockWith({ lastCommit }))).toBe("the last block's commit is not valid");
  });

  it.each<[string, Evidence[]]>([
    ["equal votes", [evidenceOf(1, {}, { hash: "a" })]],
    ["votes of two rounds", [evidenceOf(1, {}, { round: 1 })]],
    ["votes of two heights", [evidenceOf(1, {}, { height: 8 })]],
    ["votes of two types", [evidenceOf(1, {}, { type: "prevote" })]],
    ["votes of two validators", [{ ...evidenceOf(1), second: evidenceOf(2).second }]],
    ["a non-validator's votes", [evidenceOf(5)]],
    ["a forged first vote", [{ ...evidenceOf(1), first: voteOf(1, { signature: "forged" }) }]],
    ["a forged second vote", [evidenceOf(1, {}, { signature: "forged" })]],
    ["votes that are too old", [evidenceOf(1, { height: 4 })]],
    ["votes of a later height", [evidenceOf(1, { height: 11 })]],
    ["a vote with an extension", [evidenceOf(1, {}, { extension: { data: "bWU=", signature: "" } })]],
    ["a very long vote", [evidenceOf(1, {}, { hash: "b".repeat(2000) })]],
    ["one offence twice", [evidenceOf(1), evidenceOf(1, {}, { hash: "c" })]],
    ["too many offences", offences(MAX_EVIDENCE + 1)],
  ])("is refused if its evidence is %s", (_, evidence) => {
    expect(blockProblem(rules, chain, blockWith({ evidence }))).toBe("its evidence proves nothing");
  });
});

describe("a snapshot's proof", () => {
  const hash = hashOf(block.header);
  const read = (changes: object, trusted = validators) =>
    readOffer(rules, trusted, pack({ block, commit: commitOf(10, hash), before: chain, previous, ...changes }));
  const before = (changes: Partial<ChainState>) => ({ before: { ...chain, ...changes } });

  it("needs the signatures of more than a third of the trusted validators", () => {
    expect(read({}, setOf(1, 2, 5, 6)).before).toEqual(chain);
    expect(() => read({}, setOf(1, 5, 6))).toThrow("those who signed are strangers");
  });

  it.each<[string, object]>([
    ["its commit is for another block", { commit: commitOf(10, "other") }],
    ["its commit has another height", { commit: commitOf(11, hash) }],
    ["too few have signed", { commit: commitOf(10, hash, [1, 2]) }],
    [
      "too few have signed",
      { commit: commitOf(10, hash, [1, 2]), ...before({ validators: { ...validators, total: 20 } }) },
    ],
    ["the header before is another", { previous: { ...previous, appHash: "other" } }],
    ["the time before is another", before({ time: 899 })],
    ["the time before is another", before({ height: 8 })],
    ["the validators before are others", before({ lastValidators: setOf(1, 2, 3) })],
    ["its block does not fit", before({ appHash: "other" })],
    ["its block does not fit", before({ validators: setOf(1, 2, 3) })],
  ])("is refused if %s (%#)", (problem, changes) => {
    expect(() => read(changes)).toThrow(problem);
  });
});

describe("a peer's copy of the trusted block", () => {
  const read = (changes: object, height = 9) =>
    readTrustedHeader(rules, { height, hash: chain.hash }, pack({ header: previous, validators, ...changes }));

  it("yields its validators with a recomputed total power, not the peer's figure", () => {
    expect(read({ validators: { ...validators, total: 1 } })).toEqual(validators);
  });

  it.each<[string, object, number?]>([
    ["the trusted block has another hash", { header: { ...previous, appHash: "other" } }],
    ["the trusted block has another height", {}, 8],
    ["its validators are others", { validators: setOf(5) }],
  ])("is refused if %s", (problem, changes, height) => {
    expect(() => read(changes, height)).toThrow(problem);
  });
});

it("a body does not match its header after extensions were added that change no hash", () => {
  const extension = { data: "", signature: "" };
  const { first, second } = evidenceOf(1);
  const real = blockWith({ evidence: [{ first, second }] });
  const signatures = lastCommit.signatures.map((signature) => ({ ...signature, extension }));
  const changes = [
    {},
    { lastCommit: { ...lastCommit, signatures } },
    { evidence: [{ first: { ...first, extension }, second }] },
    { evidence: [{ first, second: { ...second, extension } }] },
  ];
  expect(changes.map((change) => matchesHeader(simCrypto, { ...real, ...change }))).toEqual([
    true,
    false,
    false,
    false,
  ]);
});
