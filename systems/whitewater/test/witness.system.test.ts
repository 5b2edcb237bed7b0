import { openRaft } from "@coracle/raft";
import { tempDir, until } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, onTestFinished } from "vitest";
import { witnessedStore } from "../src/node/witness.ts";
import { hasLostData } from "../src/operator/pods.ts";
import { encodeCommand } from "../src/store/commands.ts";
import { createStore } from "../src/store/store.ts";

const dir = tempDir(beforeEach, afterEach);
const id = "0000000000000001";

async function openMember() {
  const store = createStore();
  const raft = await openRaft({
    id,
    clusterId: "00000000000000c1",
    dir,
    stateMachine: store,
    bootstrap: [{ id, name: "whitewater-0", address: "127.0.0.1:1" }],
    timing: { electionMs: 100, heartbeatMs: 50, tickMs: 10 },
  });
  onTestFinished(() => raft.abandon());
  const { read } = witnessedStore(() => ({ raft, store }));
  const start = () => raft.start().then(() => until(() => !read().isCatchingUp, "the end of the replay"));
  return { raft, read, start };
}

it("after a crash, the position is final only once the log is replayed", async () => {
  const before = await openMember();
  await before.start();
  for (const key of ["a", "b", "c"]) await before.raft.propose(encodeCommand("put", { key }));
  await before.raft.abandon();

  const { read, start } = await openMember();
  expect(read()).toMatchObject({ position: 0, isCatchingUp: true });
  await start();
  expect(read()).toMatchObject({ position: 3, isCatchingUp: false });
});

it("an empty disk has the final position 0 once it has a leader", async () => {
  const { read, start } = await openMember();
  await start();
  expect(read()).toMatchObject({ position: 0, isCatchingUp: false });
});

it("a member catches up while it lacks entries of the leader or has not applied its own, but only after a start", () => {
  const status = { isRecovering: true, appliedIndex: 5, lastIndex: 5 };
  const member = { raft: { status: () => status }, store: createStore() };
  const { read } = witnessedStore(() => member);
  const isCatchingUpAfter = (change) => Object.assign(status, change) && read().isCatchingUp;
  const changes = [{}, { isRecovering: false, lastIndex: 9 }, { appliedIndex: 9 }, { lastIndex: 10 }];
  expect(changes.map(isCatchingUpAfter)).toEqual([true, true, false, false]);
});

it("backups and restores take a closed leader's store for lost only after its replay", () => {
  const leaderAt = (appliedIndex) => ({ missingData: "any", self: { role: "leader", appliedIndex, lastIndex: 9 } });
  expect([leaderAt(0), leaderAt(9)].map(hasLostData)).toEqual([false, true]);
});
