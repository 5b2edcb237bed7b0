/** How the leader handles requests to join: which ones it keeps, which ones it tries, and in what order. */
import { createLogger } from "@coracle/pod";
import { type Member, type MemberChange, RaftError, type RaftStatus } from "@coracle/raft";
import { expect, it } from "vitest";
import { unknownReplicas } from "../../src/membership/desired-replicas.ts";
import { Reconciler, type ReconcilerOptions } from "../../src/membership/reconciler.ts";
import { waitForOthers } from "../../src/node/leaving.ts";

const seat = (n: number, disk = `d${n}`) => ({ id: disk, name: `w-${n}`, address: `w-${n}:8090` });

/** A leader `w-0` whose log refuses ids that were removed, as Raft does. */
function leader(options: Partial<ReconcilerOptions> = {}) {
  let members: readonly Member[] = [0, 1, 2].map((n) => ({ ...seat(n), isLearner: false }));
  let replicas = 4;
  const removed = new Set<string>();
  const silent = new Set<string>();
  const changeMembers = async (change: MemberChange): Promise<void> => {
    if (change.kind === "add-learner" && removed.has(change.member.id))
      throw new RaftError("invalid", `${change.member.id} was removed`);
    if (change.kind === "add-learner") members = [...members, { ...change.member, isLearner: true }];
    if (change.kind === "promote")
      members = members.map((member) => (member.id === change.id ? { ...member, isLearner: false } : member));
    if (change.kind === "remove") {
      removed.add(change.id);
      members = members.filter(({ id }) => id !== change.id);
    }
  };
  const status = (): RaftStatus => ({
    id: "d0",
    clusterId: "c",
    role: "leader",
    term: 1,
    leader: "d0",
    firstIndex: 1,
    lastIndex: 1,
    commitIndex: 1,
    appliedIndex: 1,
    members,
    committed: { members, removed: [...removed] },
    progress: members.map(({ id }) => ({ id, state: "replicate" as const, matchIndex: 1, isActive: !silent.has(id) })),
    logBytes: 0,
    snapshotIndex: 0,
  });
  const reconciler = new Reconciler({
    raft: { status, changeMembers, transferLeadership: async () => undefined },
    discovery: { peers: () => [], staleMs: () => 0, source: "api" },
    desiredReplicas: { replicas: () => replicas, start: () => 0, refresh: async () => replicas, stop: () => undefined },
    graceMs: 60_000,
    maxVoters: 5,
    ordinalOf: (name) => Number(name.slice(2)),
    logger: createLogger({ write: () => undefined }),
    now: () => 0,
    ...options,
  });
  const names = (): string[] => members.map(({ id, isLearner }) => (isLearner ? `${id}?` : id));
  const scale = (to: number): void => {
    replicas = to;
  };
  return { reconciler, names, scale, silent };
}

it("a join request adds the pod as a learner within the same call", async () => {
  const { reconciler, names } = leader();
  await reconciler.requestJoin(seat(3));
  expect(names()).toEqual(["d0", "d1", "d2", "d3?"]);
});

it("a pod that was scaled down and up again joins at once with its new disk", async () => {
  const { reconciler, names, scale } = leader();
  await reconciler.requestJoin(seat(3));
  await reconciler.step();
  expect(names()).toEqual(["d0", "d1", "d2", "d3"]);
  scale(3);
  await reconciler.step();
  expect(names()).toEqual(["d0", "d1", "d2"]);
  scale(4);
  await reconciler.requestJoin(seat(3, "other"));
  expect(names()).toEqual(["d0", "d1", "d2", "other?"]);
});

it("a join request that was refused is retried after the others", async () => {
  const { reconciler, names, scale } = leader();
  await reconciler.requestJoin(seat(3));
  scale(3);
  await reconciler.step();
  scale(5);
  await reconciler.requestJoin(seat(3));
  await reconciler.requestJoin(seat(4));
  await reconciler.step();
  expect(names()).toEqual(["d0", "d1", "d2", "d4?"]);
});

it("removes an unresponsive pod that only a stale peers file lists, unless it is a founding member", async () => {
  let nowMs = 0;
  const peers = [0, 1, 2, 3].map((n) => ({ id: `w-${n}` })) as never;
  const { reconciler, names, silent } = leader({
    discovery: { peers: () => peers, staleMs: () => 0, source: "file" },
    desiredReplicas: unknownReplicas,
    trustsListing: (name) => name < "w-3",
    now: () => nowMs,
  });
  await reconciler.requestJoin(seat(3));
  for (const id of ["d3", "d2"]) {
    silent.add(id);
    await reconciler.step();
    nowMs += 60_000;
    await reconciler.step();
    expect(names()).toEqual(["d0", "d1", "d2"]);
  }
});

it("in a rolling restart, a pod delays its shutdown until the previous pod is a voter again", async () => {
  const { reconciler, names, silent } = leader();
  silent.add("d2");
  const steps = [() => reconciler.requestJoin(seat(2, "new")), () => reconciler.step(), () => reconciler.step()];
  const waiting = {
    isClusterComplete: async () => reconciler.isClusterComplete(),
    nowMs: () => 0,
    pause: () => steps.shift()!(),
  };
  await waitForOthers(waiting, createLogger({ write: () => undefined }), new AbortController().signal);
  expect(names()).toEqual(["d0", "d1", "new"]);
});

it.each([
  [false, 18_000],
  [undefined, 3000],
])(
  "a stopping pod whose check of the other members returns %s gives up waiting after %i ms",
  async (answer, limitMs) => {
    let nowMs = 0;
    const pause = async (): Promise<void> => {
      nowMs += 100;
    };
    const waiting = { isClusterComplete: async () => answer, nowMs: () => nowMs, pause };
    await waitForOthers(waiting, createLogger({ write: () => undefined }), new AbortController().signal);
    expect(nowMs).toBe(limitMs);
  },
);
