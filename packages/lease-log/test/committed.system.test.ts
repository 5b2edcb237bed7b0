import { expect, it, onTestFinished } from "vitest";
import { bytes, Group } from "./support/group.ts";

it("reads committed entries in batches, and only on the primary", async () => {
  const group = await Group.open(["a", "b"]);
  onTestFinished(() => group.close());
  const { id, log } = await group.primaryWith(2);
  const other = group.get(id === "a" ? "b" : "a");
  const previous = log.status().last;
  const from = previous.index + 1;
  await log.proposeAll([bytes("one"), bytes("two")]);
  const [one, two] = [{ command: bytes("one") }, { command: bytes("two") }];

  expect(await log.readCommitted(from, 1)).toMatchObject({ previous, entries: [one], isComplete: false });
  expect(await log.readCommitted(from + 2, 1)).toMatchObject({ entries: [], isComplete: true });
  expect(await log.readCommitted(from + 3, 1)).toBeUndefined();

  const uncommitted = log.propose(bytes("three"), { isGathered: true });
  expect(await log.readCommitted(from, 1000)).toMatchObject({ entries: [one, two], isComplete: true });
  await uncommitted;

  await log.switchover(other.id);
  await expect(log.readCommitted(from, 1)).rejects.toMatchObject({ code: "not-primary" });
  await other.log.readBarrier();
  expect(await other.log.readCommitted(from, 1)).toMatchObject({ previous, entries: [one] });
  expect(other.log.dataId).toEqual(expect.stringContaining(log.dataId));
});
