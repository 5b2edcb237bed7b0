/** Tests single decisions of the core. `simulation.test.ts` tests whole courses of events. */
import { loadBroken } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import { Core } from "../src/core/core.ts";
import {
  createBlock,
  extensionSignBytes,
  hashHeader,
  proposalSignBytes,
  voteSignBytes,
} from "../src/core/sign-bytes.ts";
import type { Batch, ChainState, CoreConfig, Input, Message, RestoredState, Vote } from "../src/core/types.ts";
import { createValidators, ProposerRotation } from "../src/core/validators.ts";
import { keyOf, signAs, simCrypto } from "./sim/crypto.ts";

const NOW = 1e12;
const keys = [1, 2, 3, 4].map(keyOf);
const validators = createValidators(keys.map((publicKey) => ({ publicKey, power: 10 })));
const genesis: ChainState = {
  height: 0,
  hash: "",
  time: 0,
  appHash: "",
  validators,
  lastValidators: validators,
  commit: undefined,
};
const proposerOf = (round: number): string => new ProposerRotation(validators).proposerOf(round);
/** A validator that does not propose in the first two rounds. */
const own = keys.find((key) => key !== proposerOf(0) && key !== proposerOf(1)) as string;
const others = keys.filter((key) => key !== own);

const config: CoreConfig = {
  chainId: "test",
  crypto: simCrypto,
  key: { publicKey: own, sign: (text) => signAs(own, text) },
  timeouts: {
    propose: { baseMs: 300, growthMs: 50 },
    prevote: { baseMs: 100, growthMs: 50 },
    precommit: { baseMs: 100, growthMs: 50 },
  },
  pauseMs: 10,
  clockPrecisionMs: 50,
  messageDelayMs: 100,
  maxPayloadBytes: 10,
  maxExtensionBytes: 20,
  evidenceHeights: 5,
};

function blockOf(round: number, byte: number, time = NOW) {
  const parts = {
    time,
    proposer: proposerOf(round),
    lastCommit: undefined,
    evidence: [],
    payload: Uint8Array.of(byte),
  };
  const block = createBlock(simCrypto, genesis, parts);
  return { block, hash: hashHeader(simCrypto, block.header) };
}

function proposalOf(round: number, { block, hash }: ReturnType<typeof blockOf>): Message {
  const proposal = { height: 1, round, validRound: -1, hash };
  const signature = signAs(proposerOf(round), proposalSignBytes("test", proposal));
  return { type: "proposal", proposal: { ...proposal, signature }, block, proof: [] };
}

function voteOf(validator: string, type: Vote["type"], round: number, hash: string | undefined): Vote {
  const vote = { type, height: 1, round, hash };
  return { ...vote, validator, signature: signAs(validator, voteSignBytes("test", vote)) };
}

class Trial {
  readonly core: Core;
  readonly batches: Batch[] = [];

  constructor(restored: Partial<RestoredState> = {}, options: Partial<CoreConfig> = {}, OwnCore = Core) {
    this.core = new OwnCore(
      { ...config, ...options },
      { chain: genesis, durable: undefined, lastSeenSigning: -1, ...restored },
    );
    this.step({ type: "start" });
  }

  step(input: Input): Batch {
    const batch = this.core.step(input, NOW);
    this.batches.push(batch);
    return batch;
  }

  hear(message: Message): Batch {
    return this.step({ type: "message", from: "peer", message });
  }

  /** Ends the time in which a new validator only listens and does not sign. */
  listen(): this {
    const level = {
      type: "status",
      height: 1,
      round: -1,
      hasProposal: false,
      blocks: [],
      prevotes: "",
      precommits: "",
    } as const;
    for (let tick = 0; tick < 3; tick++) {
      this.hear(level);
      this.step({ type: "tick" });
    }
    return this;
  }

  /** Prevotes the block of round 0 and locks it. */
  lock(proposed = blockOf(0, 1)): Batch {
    this.hear(proposalOf(0, proposed));
    this.step({ type: "processed", hash: proposed.hash, isAccepted: true });
    for (const other of others) this.hear({ type: "vote", vote: voteOf(other, "prevote", 0, proposed.hash) });
    return this.step({ type: "extended", height: 1, round: 0, data: "bWU=" });
  }
}

const votesIn = ({ sends }: Batch): readonly Vote[] =>
  sends.flatMap(({ message }) => (message.type === "vote" ? [message.vote] : []));

describe("a vote", () => {
  it("is emitted with the last-signed state, which must be durable before the vote is sent", () => {
    const batch = new Trial().listen().lock();
    const [vote] = votesIn(batch);
    expect(vote).toMatchObject({ type: "precommit", round: 0, validator: own });
    expect(batch.save).toMatchObject({
      signed: { height: 1, round: 0, step: 3 },
      locked: { round: 0, hash: vote?.hash },
    });
  });

  it("is nil if the application rejects the block", () => {
    const trial = new Trial().listen();
    const proposed = blockOf(0, 1);
    expect(trial.hear(proposalOf(0, proposed)).process).toHaveLength(1);
    const [vote] = votesIn(trial.step({ type: "processed", hash: proposed.hash, isAccepted: false }));
    expect(vote).toMatchObject({ type: "prevote", hash: undefined });
  });

  it.each([
    ["from the future", NOW + 100],
    ["long past", NOW - 1000],
  ])("is nil if the block's time is %s", (_, time) => {
    const trial = new Trial().listen();
    const proposed = blockOf(0, 1, time);
    trial.hear(proposalOf(0, proposed));
    const [vote] = votesIn(trial.step({ type: "processed", hash: proposed.hash, isAccepted: true }));
    expect(vote).toMatchObject({ type: "prevote", hash: undefined });
  });
});

describe("a validator's lock on a block", () => {
  const nextRound = (trial: Trial) => {
    trial.step({ type: "timeout", timer: { height: 1, round: 0, step: "precommit" } });
    const rival = blockOf(1, 2);
    trial.hear(proposalOf(1, rival));
    return votesIn(trial.step({ type: "processed", hash: rival.hash, isAccepted: true }));
  };

  it("holds against another block in the next round", () => {
    const trial = new Trial().listen();
    trial.lock();
    expect(nextRound(trial)).toMatchObject([{ type: "prevote", round: 1, hash: undefined }]);
  });

  it("holds after a crash", () => {
    const { save } = new Trial().listen().lock();
    expect(nextRound(new Trial({ durable: save }).listen())).toMatchObject([
      { type: "prevote", round: 1, hash: undefined },
    ]);
  });

  it("holds after the blocks before it were lost and fetched again", () => {
    const signed = { height: 2, round: 1, step: 3, text: "", signature: "" };
    const trial = new Trial({ durable: { signed, votes: [], locked: { round: 1, hash: "ab" }, valid: undefined } });
    const proposed = blockOf(0, 1);
    trial.hear(proposalOf(0, proposed));
    for (const other of others) trial.hear({ type: "vote", vote: voteOf(other, "precommit", 0, proposed.hash) });
    trial.step({ type: "committed", height: 1, appHash: "", updates: [] });
    expect(trial.core.heightState).toMatchObject({ height: 2, round: 1, step: "precommit", locked: "ab" });
  });

  it("does not hold in a mutant core that ignores locks, so these tests can detect that bug", async () => {
    const { Core: forgetful } = await loadBroken<typeof import("../src/core/core.ts")>(
      new URL("../src/core/core.ts", import.meta.url),
      [
        {
          file: "src/core/rounds.ts",
          from: "const isLockCompatible = !node.locked || node.locked.hash === hash;",
          to: "const isLockCompatible = true;",
        },
      ],
    );
    const trial = new Trial({}, {}, forgetful).listen();
    trial.lock();
    expect(nextRound(trial)).toMatchObject([{ type: "prevote", round: 1, hash: blockOf(1, 2).hash }]);
  });

  it("is not taken without prevotes from two thirds", () => {
    const trial = new Trial().listen();
    const proposed = blockOf(0, 1);
    trial.hear(proposalOf(0, proposed));
    trial.step({ type: "processed", hash: proposed.hash, isAccepted: true });
    expect(nextRound(trial)).toMatchObject([{ type: "prevote", round: 1, hash: blockOf(1, 2).hash }]);
  });
});

describe("the pause after a commit", () => {
  const pausesWith = (options: Partial<CoreConfig>, votersBefore: number) => {
    const trial = new Trial({}, options).listen();
    const { hash } = blockOf(0, 1);
    trial.lock();
    const hear = (validator: string) =>
      trial.hear({ type: "vote", vote: voteOf(validator, "precommit", 0, hash) }).timers.filter(isPause);
    for (const validator of others.slice(0, votersBefore)) hear(validator);
    const { timers } = trial.step({ type: "committed", height: 1, appHash: "", updates: [] });
    return [...timers.filter(isPause), ...others.slice(votersBefore).flatMap(hear)].map(({ ms }) => ms);
  };
  const isPause = ({ timer }: Batch["timers"][number]) => timer.step === "pause";

  it("lasts pauseMs by default, even if all validators have voted", () => {
    expect(pausesWith({}, 3)).toEqual([10]);
  });

  it("ends as soon as all validators have voted, if skipsPause is set", () => {
    expect(pausesWith({ skipsPause: true }, 3)).toEqual([0]);
    expect(pausesWith({ skipsPause: true }, 2)).toEqual([10, 0]);
  });
});

describe("an invalid vote extension", () => {
  const decide = (extension: Vote["extension"]) => {
    const trial = new Trial().listen();
    const { hash } = blockOf(0, 1);
    trial.lock();
    const batches = others.slice(0, 2).map((validator) => {
      const vote = voteOf(validator, "precommit", 0, hash);
      return trial.hear({ type: "vote", vote: { ...vote, extension } });
    });
    return batches[1]?.commit?.commit.signatures ?? [];
  };

  it.each([
    ["not signed", { data: "abc", signature: "none" }],
    [
      "too long",
      {
        data: "x".repeat(100),
        signature: signAs(others[0] as string, extensionSignBytes("test", { height: 1, round: 0 }, "x".repeat(100))),
      },
    ],
  ])("is dropped, and its vote counts: %s", (_, extension) => {
    const signatures = decide(extension);
    expect(signatures).toHaveLength(3);
    expect(signatures.filter((signature) => signature.extension)).toEqual([
      expect.objectContaining({ validator: own, extension: expect.objectContaining({ data: "bWU=" }) }),
    ]);
  });
});

describe("a validator whose last-signed state may be outdated", () => {
  it("does not sign if the chain has seen its key before, until the operator allows it", () => {
    const trial = new Trial({ lastSeenSigning: 0 });
    const refused = trial.step({ type: "timeout", timer: { height: 1, round: 0, step: "propose" } });
    expect(refused.refusal).toMatch(/make sure that no other process has this key/);
    expect(votesIn(refused)).toEqual([]);
    expect(votesIn(trial.step({ type: "allow-signing" }))).toMatchObject([{ type: "prevote", hash: undefined }]);
  });

  it("signs nothing while its application has it abstain, even if the operator allows it", () => {
    const trial = new Trial({ lastSeenSigning: 0 });
    trial.step({ type: "abstain", abstains: true });
    expect(votesIn(trial.step({ type: "allow-signing" }))).toEqual([]);
    expect(votesIn(trial.step({ type: "timeout", timer: { height: 1, round: 0, step: "propose" } }))).toEqual([]);
    const resumed = trial.step({ type: "abstain", abstains: false });
    expect(votesIn(resumed)).toMatchObject([{ type: "prevote", hash: undefined }]);
  });

  it("does not sign at heights that it signed before the chain's data was lost, and reports that once", () => {
    const signed = { height: 9, round: 0, step: 3, text: "", signature: "" };
    const trial = new Trial({ durable: { signed, votes: [], locked: undefined, valid: undefined } }).listen();
    const propose = trial.step({ type: "timeout", timer: { height: 1, round: 0, step: "propose" } });
    expect([votesIn(propose), propose.refusal]).toEqual([[], expect.stringContaining("signed up to height 9")]);
    const prevote = trial.step({ type: "timeout", timer: { height: 1, round: 0, step: "prevote" } });
    expect([votesIn(prevote), prevote.refusal]).toEqual([[], undefined]);
  });

  it("does not sign after a start if the chain saw its key within the last watchedHeights blocks", () => {
    const signed = { height: 9, round: 0, step: 3, text: "", signature: "" };
    const durable = { signed, votes: [], locked: undefined, valid: undefined };
    const chain = { ...genesis, height: 9 };
    const maySign = (lastSeenSigning: number) =>
      new Trial({ chain, durable, lastSeenSigning }, { watchedHeights: 3 }).listen().core.maySign;
    expect([maySign(9), maySign(7), maySign(6)]).toEqual([false, false, true]);
  });

  it.each([
    ["waits if only one of three named peers is heard", { a: 1, stranger: 1 }, 10, false],
    ["signs once two are heard", { a: 1, b: 1 }, 3, true],
    ["does not wait for silent peers for ever", { a: 1 }, 60, true],
    ["does not sign while two are ahead and send no blocks", { a: 9, b: 9, c: 1 }, 200, false],
    ["is not held back for ever by one of them and strangers", { a: 9, stranger: 9, b: 1 }, 70, true],
  ])("%s", (_, heights, ticks, maySign) => {
    const trial = new Trial({}, { knownPeers: ["a", "b", "c"] });
    const status = { type: "status", round: -1, blocks: [], prevotes: "", precommits: "" };
    for (let tick = 0; tick < ticks; tick++) {
      for (const [from, height] of Object.entries(heights))
        trial.step({ type: "message", from, message: { ...status, height } });
      trial.step({ type: "tick" });
    }
    expect(trial.core.maySign).toBe(maySign);
  });

  it("stops signing when a vote by its own key arrives from a peer", () => {
    const trial = new Trial().listen();
    expect(trial.core.maySign).toBe(true);
    trial.hear({ type: "vote", vote: voteOf(own, "precommit", 0, undefined) });
    expect(trial.core.maySign).toBe(false);
  });

  it("never signs two different messages for one height, round and step, even after a restart", () => {
    const { save } = new Trial().listen().lock();
    const trial = new Trial({ durable: save }).listen();
    expect(votesIn(trial.step({ type: "timeout", timer: { height: 1, round: 0, step: "prevote" } }))).toEqual([]);
  });
});

it("a block is committed once, even if the validator starts signing while the application executes it", () => {
  const trial = new Trial();
  const proposed = blockOf(0, 1);
  trial.hear(proposalOf(0, proposed));
  for (const other of others) trial.hear({ type: "vote", vote: voteOf(other, "precommit", 0, proposed.hash) });
  trial.listen();
  expect(trial.core.maySign).toBe(true);
  expect(trial.batches.filter(({ commit }) => commit)).toHaveLength(1);
  const { timers } = trial.step({ type: "committed", height: 1, appHash: "", updates: [] });
  trial.step({ type: "timeout", timer: timers[0]!.timer });
  expect([trial.core.chain.height, trial.core.round]).toEqual([1, 0]);
});

it("two conflicting votes of one validator are reported as evidence", () => {
  const trial = new Trial().listen();
  const [liar] = others as [string];
  const votes = [undefined, "ab"].map((hash) => voteOf(liar, "prevote", 0, hash));
  const batches = votes.map((vote) => trial.hear({ type: "vote", vote }));
  expect(batches[1]?.evidence).toMatchObject([{ first: { validator: liar }, second: { hash: "ab" } }]);
});

describe("a faulty peer", () => {
  const { block, hash } = blockOf(0, 1);
  const commit = { height: 1, round: 0, hash, signatures: others.map((key) => voteOf(key, "precommit", 0, hash)) };
  const vote = voteOf(own, "prevote", 0, hash);

  it.each([
    ["payload", { payload: Uint8Array.of(2) }],
    ["commit", { lastCommit: commit }],
    ["evidence", { evidence: [{ first: vote, second: vote }] }],
  ])("does not displace a proposal with a copy whose %s differs", (_, changes) => {
    const trial = new Trial().listen();
    trial.hear(proposalOf(0, { block: { ...block, ...changes }, hash }));
    trial.hear(proposalOf(0, { block, hash }));
    trial.step({ type: "processed", hash, isAccepted: true });
    expect(trial.batches.flatMap(votesIn)).toEqual([vote]);
  });

  it("does not stop a node from catching up by filling its buffer with later blocks", () => {
    const trial = new Trial();
    trial.hear({ type: "status", height: 9, round: 0, hasProposal: false, blocks: [], prevotes: "", precommits: "" });
    const payload = new Uint8Array(1 << 20);
    for (let height = 2; height < 40; height++)
      trial.hear({ type: "decided", block: { ...block, header: { ...block.header, height }, payload }, commit });
    expect(trial.hear({ type: "decided", block, commit }).commit?.hash).toBe(hash);
  });
});

describe("a copy of a nil vote with an empty hash", () => {
  const first = voteOf(proposerOf(1), "prevote", 0, undefined);
  const second = { ...first, hash: "" };

  it("is no evidence against its validator", () => {
    const trial = new Trial().listen();
    expect([first, second].flatMap((vote) => trial.hear({ type: "vote", vote }).evidence)).toEqual([]);
  });

  it("in a block's evidence gets the block no prevote, but does not keep it from being committed", () => {
    const plain = blockOf(0, 1).block;
    const block = createBlock(simCrypto, genesis, { ...plain.header, ...plain, evidence: [{ first, second }] });
    const hash = hashHeader(simCrypto, block.header);
    const trial = new Trial().listen();
    expect(trial.hear(proposalOf(0, { block, hash })).process).toEqual([]);
    expect(JSON.stringify(trial.batches)).toContain(voteOf(own, "prevote", 0, undefined).signature);
    for (const key of others) trial.hear({ type: "vote", vote: voteOf(key, "precommit", 0, hash) });
    expect(trial.batches.at(-1)?.commit).toMatchObject({ block });
  });
});
