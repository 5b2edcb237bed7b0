import { setImmediate as turn } from "node:timers/promises";
import { holdWrites, until } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { bytes, Group } from "./support/group.ts";

it("the driver commits an entry only once the disk has it", async () => {
  const group = await Group.open(1);
  onTestFinished(() => group.close());
  const { raft } = group.get(1);
  await raft.propose(bytes("a"));
  const { commitIndex } = raft.status();

  const held = holdWrites();
  onTestFinished(held.release);
  const proposed = raft.propose(bytes("b"));
  await until(() => held.count > 0, "the write");
  await turn();
  expect(raft.status().commitIndex).toBe(commitIndex);
  held.release();
  expect(await proposed).toBe(2);
});
