import { setImmediate as turn } from "node:timers/promises";
import { holdWrites, until } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { bytes, Group } from "./support/group.ts";

it.each(["sync", "async"])("in %s mode, the driver commits an entry only once the disk has it", async (mode) => {
  const group = await Group.open(["a"], { mode });
  onTestFinished(() => group.close());
  const { log } = await group.primaryWith(1);
  await log.propose(bytes("a"));
  const { commitIndex } = log.status();

  const held = holdWrites();
  onTestFinished(held.release);
  const proposed = log.propose(bytes("b"));
  await until(() => held.count > 0, "the write");
  await turn();
  expect(log.status().commitIndex).toBe(commitIndex);
  held.release();
  expect(await proposed).toBe(2);
});
