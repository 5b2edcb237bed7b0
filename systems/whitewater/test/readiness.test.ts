/** When a member counts as ready, so that Kubernetes sends it clients and restarts the next pod. */
import type { RaftStatus } from "@coracle/raft";
import { expect, it } from "vitest";
import { readiness } from "../src/node/health.ts";

const member = (isLearner: boolean) => ({ id: "1", name: "w-3", address: "h:1", isLearner });
const status = (change: Partial<RaftStatus>) =>
  ({
    id: "1",
    role: "follower",
    leader: "2",
    commitIndex: 10,
    appliedIndex: 10,
    committed: { members: [member(false)], removed: [] },
    ...change,
  }) as RaftStatus;

const reasonFor = (change: Partial<RaftStatus>, isVoter = true) =>
  readiness({
    member: () => ({ raft: { status: () => status(change) } }),
    waitsFor: () => "no cluster yet",
    maxLagEntries: 5,
    isVoter: () => isVoter,
    now: () => 0,
  })();

const learner = { role: "learner", committed: { members: [member(true)], removed: [] } } as const;

it("a member is ready if it has a leader and almost all committed entries", () => {
  expect(reasonFor({})).toBeUndefined();
  expect(reasonFor({ leader: undefined })).toMatch(/no leader/);
  expect(reasonFor({ isRecovering: true })).toMatch(/not caught up/);
  expect(reasonFor({ appliedIndex: 4 })).toMatch(/6 committed entries/);
  expect(reasonFor({ role: "removed" })).toMatch(/removed/);
});

it("a learner that is to vote is not ready until its promotion is committed", () => {
  expect(reasonFor(learner)).toMatch(/not promoted/);
  // Its own log may have the promotion already, which may still be undone.
  expect(reasonFor({ ...learner, role: "follower" })).toMatch(/not promoted/);
  expect(reasonFor(learner, false)).toBeUndefined();
});

it("a learner that is never promoted becomes ready after a timeout, so that MAX_VOTERS can be raised", () => {
  let [now, change]: [number, Partial<RaftStatus>] = [0, { committed: { members: [], removed: [] } }];
  const check = readiness({
    member: () => ({ raft: { status: () => status(change) } }),
    waitsFor: () => "no cluster yet",
    maxLagEntries: 5,
    isVoter: () => true,
    now: () => now,
  });
  expect(check()).toMatch(/not promoted/);
  now = 100_000;
  // Only now has it received the entry that made it a learner.
  change = learner;
  expect(check()).toMatch(/not promoted/);
  now = 159_000;
  expect(check()).toMatch(/not promoted/);
  now = 160_000;
  expect(check()).toBeUndefined();
});
