import { expect, test } from "vitest";
import type { ToyStore } from "../archive/toy.ts";
import { Bucket } from "./sites.ts";

async function following(shards = 1) {
  const bucket = Object.assign(new Bucket(), { memberNames: "abc" });
  const east = bucket.add("east", shards).found("first");
  const west = bucket.add("west", shards).becomeStandby();
  const write = async (value: string) => {
    (east.store as ToyStore).write(value);
    await bucket.run(4000);
  };
  await write("a");
  const setDown = (...indexes: number[]) => {
    for (const [at, member] of west.members.entries()) member.isDown = indexes.includes(at);
  };
  const promote = (order = {}) => bucket.until(west.promote(order));
  /** Leaves a seal on the first member alone: the others are lost just before theirs, and so is the command. */
  const sealFirstOnly = async (order = {}) => {
    const others = west.members.slice(1);
    for (const member of others)
      member.answer = (method, ...rest) =>
        method === "seal" ? new Promise(() => {}) : Object.getPrototypeOf(member).answer.call(member, method, ...rest);
    const command = west.promote(order);
    while (!west.members[0].receipt) await bucket.run(100);
    command.kill();
    for (const member of others) Reflect.deleteProperty(member, "answer");
  };
  return { bucket, east, west, write, setDown, promote, sealFirstOnly };
}

test("a planned move goes on without one member of each shard, and says so beforehand", async () => {
  const { bucket, east, west, write, setDown, promote } = await following(2);
  setDown(0, 4);
  await write("b");
  await bucket.run(6000);
  expect(west.follower?.status()).toMatchObject({ state: "degraded", wantedMembers: 6 });
  const warnings = [expect.stringContaining("west-0a does not answer; west-1b does not answer")];
  expect(await promote({ kind: "planned", isDryRun: true })).toMatchObject({ warnings });
  expect(await promote({ kind: "planned" })).toMatchObject({ outcome: "promoted", maxLossMs: 0, warnings });
  expect([east.isServing, west.isServing, west.values]).toEqual([false, true, ["a", "b"]]);
});

test("most of all members are not enough if one shard lacks its majority, and the source stays open", async () => {
  const { east, west, setDown, promote } = await following(2);
  setDown(3, 4);
  const refusal = /needs a majority of each shard's members: west-1a does not answer; west-1b/;
  await expect(promote({ isForced: true })).rejects.toThrow(refusal);
  expect([east.isServing, west.isServing]).toEqual([true, false]);
});

test("a member whose copy can't follow is left out, and needs no --force", async () => {
  const { west, write, promote } = await following();
  west.members[1].unknownValue = "b";
  await write("b");
  expect((await promote({ kind: "planned" })).warnings).toEqual([expect.stringContaining("west-0b: upgrade")]);
  expect(west.members.map(({ committed }) => committed)).toEqual([["a", "b"], undefined, ["a", "b"]]);
});

test("a seal on one member is finished with the others", async () => {
  const { west, setDown, promote, sealFirstOnly } = await following();
  await sealFirstOnly({ kind: "planned" });
  setDown(2);
  await promote({ kind: "planned" });
  expect(west.members.map(({ committed }) => committed)).toEqual([["a"], ["a"], undefined]);
});

test("a copy that was sealed at an earlier entry is never committed", async () => {
  const { bucket, east, west, write, setDown, promote, sealFirstOnly } = await following();
  east.killAgent();
  await sealFirstOnly({ isForced: true });
  const [first, second] = west.members;
  const stale = first.receipt?.job;
  setDown(0);
  await write("b");
  east.startAgent();
  await bucket.run(6000);
  // It returns between the others' seals and their commit.
  second.answer = (method, ...rest) => {
    if (method !== "commit" || !first.isDown) return Object.getPrototypeOf(second).answer.call(second, method, ...rest);
    first.isDown = false;
    second.crash();
    return Object.getPrototypeOf(second).answer.call(second, "status", ...rest);
  };
  await promote({ isForced: true });
  expect(second.receipt?.job.id).not.toBe(stale?.id);
  expect(west.members.map(({ committed }) => committed)).toEqual([undefined, ["a", "b"], ["a", "b"]]);
  expect(first.receipt).toBeUndefined();
});

test("a member that returns while the others commit is sealed too, and the same command finishes", async () => {
  const { west, setDown, promote } = await following();
  const [first, second] = west.members;
  setDown(0);
  second.answer = (method, ...rest) => {
    if (method !== "commit" || !first.isDown) return Object.getPrototypeOf(second).answer.call(second, method, ...rest);
    first.isDown = false;
    return Object.getPrototypeOf(second).answer.call(second, "status", ...rest);
  };
  await promote({ kind: "rehearsal" });
  expect(west.members.map(({ committed }) => committed)).toEqual([["a"], ["a"], ["a"]]);
});

test("if the only sealed member is away, the others follow again, and so does it once it is back", async () => {
  const { bucket, west, write, setDown, sealFirstOnly } = await following();
  await sealFirstOnly({ kind: "rehearsal" });
  setDown(0);
  await bucket.run(70_000);
  await write("b");
  expect(west.members[1].content?.values).toEqual(["a", "b"]);
  setDown();
  await bucket.run(10_000);
  expect(west.follower?.status()).toMatchObject({ state: "following", problems: [] });
  expect(west.members[0].content?.values).toEqual(["a", "b"]);
});
