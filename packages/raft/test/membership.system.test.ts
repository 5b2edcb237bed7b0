/** Tests changes of membership and their safeguards (chapter 4 of the thesis). */
import { describe, expect, it } from "vitest";
import type { MemberChange } from "../src/index.ts";
import { Cores } from "./support/cores.ts";

const learner = (id: string): MemberChange => ({ kind: "add-learner", member: { id, name: id, address: "h:1" } });

function change(group: Cores, change: MemberChange, at = "a") {
  return group.step(at, { type: "change", change });
}

function withLearner(): Cores {
  const group = new Cores("abc");
  group.add("d", []);
  group.elect("a");
  change(group, learner("d"));
  group.settle();
  return group;
}

const votersOf = (group: Cores, id: string) =>
  group
    .get(id)
    .membership.members.filter((member) => !member.isLearner)
    .map((member) => member.id);

describe("thesis 4.2.1: a new member", () => {
  it("joins as a learner, which receives the log but neither votes nor campaigns", () => {
    const group = withLearner();
    expect([group.get("d").commit, group.get("d").role]).toEqual([3, "learner"]);
    group.propose("a", "x");
    group.settle(({ to }) => "bc".includes(to));
    expect([group.get("d").last, group.get("a").commit]).toEqual([4, 3]);
    group.tick("d", 50);
    expect(group.mail.filter(({ from }) => from === "d")).toEqual([]);
  });

  it("is promoted to voter only once it has caught up", () => {
    const group = withLearner();
    for (let i = 0; i < 5; i++) {
      group.propose("a", `${i}`);
      group.settle(({ to }) => to === "d");
    }
    expect(change(group, { kind: "promote", id: "d" }).refused).toMatchObject({
      code: "unsafe",
      message: expect.stringContaining("lacks 5 entries"),
    });
    group.tick("a", 2);
    group.settle();
    expect(change(group, { kind: "promote", id: "d" }).accepted).toBeDefined();
    group.settle();
    expect(votersOf(group, "d")).toEqual(["a", "b", "c", "d"]);
    expect(group.get("d").role).toBe("follower");
  });
});

describe("thesis 4.1: one change at a time", () => {
  it("a pending membership is reported separately from the committed one", () => {
    const group = withLearner();
    const { membership: before } = group.get("a");
    change(group, { kind: "remove", id: "b" });
    expect(group.get("a").membership.removed).toEqual(["b"]);
    expect(group.get("a").committedMembership).toEqual(before);
    group.settle();
    expect(group.get("a").committedMembership).toMatchObject({ removed: ["b"] });
  });

  it("a second change is refused until the first is committed", () => {
    const group = withLearner();
    change(group, { kind: "remove", id: "b" });
    expect(change(group, { kind: "remove", id: "c" }).refused?.code).toBe("busy");
  });

  it("no change is accepted before the leader has committed an entry of its term", () => {
    const group = new Cores("abc");
    group.elect("a", ({ message }) => message.type === "append");
    expect(change(group, { kind: "remove", id: "b" }).refused?.code).toBe("busy");
  });

  it("a later leader waits for an entry of its term too, although the last change is committed", () => {
    const group = new Cores("abc");
    group.elect("a");
    group.cores.delete("a");
    const leader = group.elect("b", ({ message }) => message.type === "append");
    expect(leader.committedMembership).toEqual(leader.membership);
    expect(change(group, learner("d"), "b").refused?.code).toBe("busy");
    group.tick("b", 2);
    group.settle();
    expect(change(group, learner("d"), "b").refused).toBeUndefined();
  });

  it("takes effect when it is appended, and is undone when it is truncated", () => {
    const group = new Cores("abc");
    group.elect("a");
    change(group, { kind: "remove", id: "b" });
    group.mail = [];
    expect(votersOf(group, "a")).toEqual(["a", "c"]);
    for (const id of "bc") group.step(id, { type: "peer-down", id: "a" });
    group.elect("c", ({ to, from }) => to === "a" || from === "a");
    group.step("c", { type: "peer-up", id: "a" });
    group.tick("c", 2);
    group.settle();
    expect(votersOf(group, "a")).toEqual(["a", "b", "c"]);
  });
});

describe("guards against the loss of the quorum", () => {
  it("refuse a removal that would leave too few reachable voters", () => {
    const group = new Cores("abc");
    group.elect("a");
    group.step("a", { type: "peer-down", id: "b" });
    const { refused } = change(group, { kind: "remove", id: "c" });
    expect(refused).toMatchObject({ code: "unsafe", message: expect.stringContaining("b can't be reached") });
    expect(change(group, { kind: "remove", id: "b" }).accepted).toBeDefined();
  });

  it("count a member that was silent for a timeout as unreachable", () => {
    const group = new Cores("abcd");
    group.elect("a");
    for (let i = 0; i < 14; i++) {
      group.tick("a");
      group.settle(({ to }) => to === "d");
    }
    expect(change(group, { kind: "remove", id: "b" }).accepted).toBeDefined();
    group.settle(({ to }) => to === "d");
    expect(change(group, { kind: "remove", id: "c" }).refused?.code).toBe("unsafe");
  });

  it.each<[string, MemberChange]>([
    ["the removal of the last voter", { kind: "remove", id: "a" }],
    ["the promotion of a non-member", { kind: "promote", id: "z" }],
    ["a duplicate name", { kind: "add-learner", member: { id: "z", name: "a", address: "h:2" } }],
    [
      "adding an existing member with another address",
      { kind: "add-learner", member: { id: "a", name: "a", address: "h:2" } },
    ],
  ])("refuse %s", (_, wish) => {
    const group = new Cores("a");
    group.elect("a");
    expect(change(group, wish).refused?.code).toBe("invalid");
  });

  it("treat a change that is already in effect as done", () => {
    const group = withLearner();
    const { last } = group.get("a");
    expect(change(group, learner("d")).accepted).toEqual({ index: 3, term: 2 });
    expect(change(group, { kind: "remove", id: "nobody" }).accepted).toBeDefined();
    expect(group.get("a").last).toBe(last);
  });
});

describe("thesis 4.2.2: removal", () => {
  it("a removed leader leads until its removal is committed, without counting itself, and then transfers leadership", () => {
    const group = new Cores("abc");
    group.elect("a");
    change(group, { kind: "remove", id: "a" });
    expect(group.get("a").isLeading).toBe(true);
    group.settle(({ to }) => to === "c");
    expect([group.get("a").isLeading, group.get("a").commit]).toEqual([true, 2]);
    group.tick("a", 2);
    group.settle();
    expect(group.get("a").role).toBe("removed");
    expect([...group.cores.values()].filter((core) => core.isLeading)).toHaveLength(1);
  });

  it("a removed member learns of its removal, is told again when it reconnects, and can't be added again", () => {
    const group = new Cores("abc");
    group.elect("a");
    change(group, { kind: "remove", id: "c" });
    group.settle(({ to }) => to === "c");
    expect(group.get("c").role).toBe("follower");
    for (const id of "ab") group.tick(id, 11);
    group.mail = [];
    group.tick("c", 20);
    group.settle();
    expect(group.get("c").role).toBe("removed");
    group.tick("c", 50);
    expect(group.mail).toEqual([]);
    group.elect("b");
    expect(change(group, learner("c"), "b").refused).toMatchObject({
      code: "invalid",
      message: expect.stringContaining("new id"),
    });
  });

  it("a member that alone has the entry of its own removal may campaign to commit it", () => {
    const group = new Cores("ab");
    group.elect("a");
    change(group, { kind: "remove", id: "a" });
    group.mail = [];
    group.tick("a", 12);
    expect(group.get("a").isLeading).toBe(false);
    group.mail = [];
    for (let i = 0; i < 40; i++) {
      for (const id of "ab") group.tick(id);
      group.settle();
    }
    expect(group.get("a").role).toBe("removed");
    expect(votersOf(group, "b")).toEqual(["b"]);
  });
});

it("a follower reports a change of its status when its removal is committed", () => {
  const group = new Cores("abc");
  group.elect("a");
  change(group, { kind: "remove", id: "c" });
  group.settle(({ to }) => to !== "c");
  const message = { type: "heartbeat", term: 2, commit: 3, round: 0 };
  const { isChanged } = group.deliver({ from: "a", to: "c", message });
  expect([group.get("c").role, isChanged]).toEqual(["removed", true]);
});
