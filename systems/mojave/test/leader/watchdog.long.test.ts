/**
 * How soon a leader whose work hangs loses the Lease, by a stepped clock. The term, the block producer, the watchdog
 * and both sequencers' elections are the real ones, with the manifests' times. The log only follows the election.
 */
import { type Candidate, ChainNode } from "@coracle/evm";
import { createElection, silentLogger as logger, memoryLease, type PodClock } from "@coracle/pod";
import { expect, it, onTestFinished, vi } from "vitest";
import { recordNames } from "../../src/records/names.ts";
import { DEFAULT_POLICY } from "../../src/records/policy.ts";
import { createBlockProducer } from "../../src/sequencer/block-producer.ts";
import { followLeadership } from "../../src/sequencer/leadership.ts";
import type { Sequencer } from "../../src/sequencer/open.ts";
import { payer, payment } from "../support/payments.ts";
import { memoryRecords } from "../support/records.ts";
import { tempChain } from "../support/temporary.ts";

const BLOCK_MS = 1_000;
/** What the guide promises. */
const [MIN_MS, MAX_MS] = [10_000, 13_500];
const STEP_MS = 50;
/** How long a block takes to reach the standby. Longer than the time between two checks, so that one sees it. */
const COMMIT_MS = 600;

const clock: PodClock = {
  now: () => performance.now(),
  wallMs: () => Date.now(),
  after: (ms, callback) => {
    const timer = setTimeout(callback, ms);
    return () => clearTimeout(timer);
  },
};

/** Sequencer `a` with a standby `b`. Only an orderly handover needs the log, so here it never completes. */
async function twoSequencers({ isIdle = false, lagEntries = 0 } = {}) {
  const node = new ChainNode(await tempChain([payer], onTestFinished));
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const access = memoryLease("lease");
  const [a, b] = ["a", "b"].map((name) =>
    createElection({ access, identity: { name, incarnation: name }, clock, random: () => 0.99 }),
  );
  const records = memoryRecords();
  records.write([[recordNames.key, payer.privateKey]]);
  const hangs = { blocks: false, term: false, standby: false };
  let durableIndex = 0;
  const standby = () =>
    hangs.standby ? { durableIndex, lagEntries: 1 } : { durableIndex: lagEntries > 0 ? ++durableIndex : 0, lagEntries };
  let release = () => {};
  const hung = new Promise<void>((resolve) => (release = resolve));
  const listeners = new Set<() => void>();
  const changed = () => [...listeners].map((listener) => listener());
  const sequencer = {
    id: "a",
    node,
    records,
    idleTracker: { idleMs: () => (isIdle ? DEFAULT_POLICY.idleBlockMs : 0) },
    state: {
      requireSealedBlocks: () => {},
      subscribe: (listener) => listeners.add(listener) && (() => listeners.delete(listener)),
    },
    log: {
      subscribe: (listener) => a.subscribe(({ term }) => listener({ role: term && "primary", epoch: term?.epoch })),
      status: () => ({ inSync: ["a", "b"], replicas: [{ id: "b", state: "streaming", ...standby() }] }),
      refusal: () => undefined,
      readBarrier: async () => hangs.term && hung,
      propose: async () => ({}),
      switchover: () => hung,
    },
    gate: { whyHeld: () => undefined },
    addBlock: async (candidate: Candidate) => {
      if (hangs.blocks) return hung;
      await new Promise((resolve) => setTimeout(resolve, COMMIT_MS));
      node.chain.add(candidate);
    },
  } as unknown as Sequencer;
  const leadership = followLeadership({
    sequencer,
    tasks: [createBlockProducer({ ...sequencer, sequencer, blockMs: BLOCK_MS })],
    watchdog: { election: a, blockMs: BLOCK_MS },
    ...{ configuredKey: undefined, testCoins: 0n, logger },
  });
  onTestFinished(async () => {
    const stopped = Promise.all([leadership.stop(), a.stop(), b.stop()]);
    release();
    await vi.advanceTimersByTimeAsync(COMMIT_MS);
    vi.useRealTimers();
    await stopped;
  });
  const untilLeads = async (election: typeof a) => {
    const start = performance.now();
    while (!election.term && performance.now() - start < 60_000) await vi.advanceTimersByTimeAsync(STEP_MS);
    return performance.now() - start;
  };
  return {
    ...{ a, b, node, hangs, untilLeads },
    async start() {
      await a.start();
      await untilLeads(a);
      await b.start();
    },
    /** Steps to just after the next block. */
    async nextBlock() {
      const { number } = node.chain.head;
      while (node.chain.head.number === number) await vi.advanceTimersByTimeAsync(STEP_MS);
    },
    pay() {
      node.submit(payment(0));
      changed();
    },
    setPaused(isPaused: boolean) {
      records.write([[recordNames.pause, isPaused ? Buffer.from("a test") : undefined]]);
      changed();
    },
  };
}

function expectInTime(ms: number): void {
  expect(ms).toBeGreaterThan(MIN_MS);
  expect(ms).toBeLessThanOrEqual(MAX_MS);
}

it.each([
  ["with a standby that has caught up", {}],
  ["while transactions are on their way to the standby", { lagEntries: 40 }],
])("a leader whose block production hangs is replaced within 13.5 s, %s", async (_, options) => {
  const group = await twoSequencers(options);
  await group.start();
  await group.nextBlock();
  group.hangs.blocks = true;
  expectInTime(await group.untilLeads(group.b));
});

it.each([0, 250, 499])(
  "an idle leader that hangs is replaced within 13.5 s of a transaction (at %d ms)",
  async (ms) => {
    const group = await twoSequencers({ isIdle: true });
    await group.start();
    await group.nextBlock();
    await vi.advanceTimersByTimeAsync(BLOCK_MS + ms);
    group.hangs.blocks = true;
    group.pay();
    expectInTime(await group.untilLeads(group.b));
  },
);

it.each(["blocks", "term"] as const)(
  "a new leader is replaced within 13.5 s if it hangs at once, in: %s",
  async (part) => {
    const group = await twoSequencers();
    group.hangs[part] = true;
    await group.start();
    expectInTime(await group.untilLeads(group.b));
  },
);

it("a leader that regains the Lease while a task of its last term still hangs steps down again", async () => {
  const group = await twoSequencers();
  await group.start();
  await group.nextBlock();
  group.hangs.blocks = true;
  await group.untilLeads(group.b);
  group.hangs.blocks = false;
  await vi.advanceTimersByTimeAsync(60_000);
  await group.b.stepDown("a test", "a");
  await group.untilLeads(group.a);
  expectInTime(await group.untilLeads(group.b));
});

it("a leader whose block waits for a standby that hangs does not hand over to it", async () => {
  const group = await twoSequencers();
  await group.start();
  await group.nextBlock();
  Object.assign(group.hangs, { blocks: true, standby: true });
  await vi.advanceTimersByTimeAsync(2 * MAX_MS);
  expect(group.b.observed).toMatchObject({ holder: "a" });
});

it("a leader keeps the Lease while it is idle, while it is paused, and when a long pause ends", async () => {
  const group = await twoSequencers({ isIdle: true });
  await group.start();
  await vi.advanceTimersByTimeAsync(40_000);
  group.setPaused(true);
  await vi.advanceTimersByTimeAsync(40_000);
  group.setPaused(false);
  await group.nextBlock();
  await vi.advanceTimersByTimeAsync(MAX_MS);
  expect(group.b.observed).toMatchObject({ holder: "a", epoch: group.a.term?.epoch });
});
