import { until } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { LogReader } from "../src/driver/log-reader.ts";
import { bytes, Group } from "./support/group.ts";

async function loneMember(limits = {}) {
  let snapshots = 0;
  const group = await Group.open(1, { limits, metrics: { snapshotWritten: () => snapshots++ } });
  onTestFinished(() => group.close());
  const { raft } = group.get(await group.leader());
  await raft.propose(bytes("first"));
  const { appliedIndex: index, term } = raft.status();
  const writeAndCompact = async (count) => {
    const before = snapshots;
    await Promise.all(Array.from({ length: count }, () => raft.propose(bytes("more"))));
    await until(() => snapshots > before, "a snapshot");
  };
  return { raft, start: { index, term }, writeAndCompact };
}

it("reads the commands after a position, within the limit, and only in its own history", async () => {
  const { raft, start } = await loneMember();
  expect(raft.log.read(start, 1000)).toEqual([]);
  for (const command of ["a", "b"]) await raft.propose(bytes(command));
  expect(raft.log.read(start, 1000).map(({ command }) => String(command))).toEqual(["a", "b"]);
  expect(raft.log.read(start, 1)).toHaveLength(1);
  expect(raft.log.read({ ...start, term: start.term + 1 }, 1000)).toBeUndefined();
  expect(raft.log.read({ ...start, index: start.index + 3 }, 1000)).toBeUndefined();
});

it("compaction keeps what a reader needs, up to catchUpEntries", async () => {
  const { raft, start, writeAndCompact } = await loneMember({
    snapshotEntries: 20,
    retainEntries: 2,
    catchUpEntries: 50,
  });
  raft.log.keepAfter(start.index);
  await writeAndCompact(30);
  expect(raft.log.read(start, 1 << 20)).toHaveLength(30);
  await writeAndCompact(30);
  expect(raft.log.read(start, 1 << 20)).toBeUndefined();
});

it("compactLog keeps what a reader needs only with keepsTail", async () => {
  const { raft, start } = await loneMember({ retainEntries: 1 });
  raft.log.keepAfter(start.index);
  for (const text of ["a", "b", "c"]) await raft.propose(Buffer.from(text));
  await raft.compactLog({ keepsTail: true });
  expect(raft.log.read(start, 1000)).toHaveLength(3);
  await raft.compactLog();
  expect(raft.log.read(start, 1000)).toBeUndefined();
});

it("the hold follows a reader with a delay, and ends when the reader is gone", () => {
  let nowMs = 0;
  const reader = new LogReader({ base: { index: 0 } }, {}, () => nowMs);
  for (; nowMs <= 10_000; nowMs += 1000) reader.keepAfter(nowMs / 1000);
  expect(reader.neededAfter).toBe(8);
  nowMs += 300_000;
  expect(reader.neededAfter).toBe(Infinity);
});
