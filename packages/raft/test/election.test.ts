/** Sections 5.1, 5.2 and 5.4.1 of the paper; thesis 3.10, 4.2.3, 6.2 and 9.6. */
import { describe, expect, it } from "vitest";
import { Cores, entry, membershipOf } from "./support/cores.ts";

const vote = { type: "vote", isPre: false, isTransfer: false, lastIndex: 1, lastTerm: 1 } as const;

describe("5.1: terms", () => {
  it("a member in any role becomes a follower on a message with a later term", () => {
    const group = new Cores("abc");
    const leader = group.elect("a");
    group.say("b", "a", { type: "append-reply", term: leader.term + 3, match: 0 });
    expect([leader.role, leader.term]).toEqual(["follower", 5]);
  });

  it("a message of an earlier term is ignored, and a stale leader is told the current term", () => {
    const group = new Cores("abc");
    group.elect("a");
    const answers = group.say("b", "c", { type: "heartbeat", term: 1, commit: 9, round: 1 });
    expect(answers).toEqual([{ type: "stale", term: 2 }]);
    expect(group.get("c").leader).toBe("a");
    expect(group.say("b", "c", { type: "vote-reply", term: 1, isPre: false, isGranted: true })).toEqual([]);
  });
});

describe("5.2: elections", () => {
  it("begin within one to two timeouts, at random", () => {
    for (const [random, ticks] of [
      [0, 10],
      [0.99, 19],
    ] as const) {
      const group = new Cores("abc", { random: () => random });
      group.tick("a", ticks - 1);
      expect(group.mail).toEqual([]);
      group.tick("a");
      expect(group.mail.map(({ message }) => message.type)).toEqual(["vote", "vote"]);
    }
  });

  it("are started by the winner of the pre-vote, and won with a majority; the winner opens its term with an entry", () => {
    const group = new Cores("abcde");
    group.tick("a", 10);
    group.settle(({ to, from }) => "de".includes(to) || "de".includes(from));
    expect(group.get("a").isLeading).toBe(true);
    expect(group.terms("a")).toEqual([1, 2]);
    expect(group.terms("b")).toEqual([1, 2]);
  });

  it("are lost without a majority", () => {
    const group = new Cores("abcde");
    group.tick("a", 10);
    group.settle(({ from }) => from !== "a" && from !== "b");
    expect(group.get("a").role).toBe("pre-candidate");
    expect(group.get("a").term).toBe(1);
  });

  it("give one vote per term, the same one again when asked again, and persist it before the answer", () => {
    const group = new Cores("abc");
    const batch = group.deliver({ from: "a", to: "c", message: { ...vote, term: 2 } });
    expect(batch.hardState).toEqual({ term: 2, vote: "a" });
    expect(batch.sends[0]?.message).toMatchObject({ isGranted: true });
    expect(group.say("b", "c", { ...vote, term: 2 })).toMatchObject([{ isGranted: false }]);
    expect(group.say("a", "c", { ...vote, term: 2 })).toMatchObject([{ isGranted: true }]);
  });

  it("count each voter once, and ignore votes from non-members", () => {
    const group = new Cores("abcde");
    group.tick("a", 10);
    const granted = { type: "vote-reply", term: 2, isPre: true, isGranted: true } as const;
    for (const from of ["b", "b", "x", "b"]) group.say(from, "a", granted);
    expect(group.get("a").role).toBe("pre-candidate");
    group.say("c", "a", granted);
    expect(group.get("a").role).toBe("candidate");
  });

  it("count a voter's first answer, and ignore answers to earlier requests", () => {
    const group = new Cores("abcde");
    const answer = { type: "vote-reply", term: 2, isPre: true, isGranted: true } as const;
    group.tick("a", 10);
    group.say("b", "a", answer);
    group.say("b", "a", { ...answer, term: 1, isGranted: false });
    group.say("c", "a", answer);
    expect(group.get("a").role).toBe("candidate");
    group.say("d", "a", { type: "heartbeat", term: 2, commit: 0, round: 0 });
    group.tick("a", 10);
    for (const from of "bc") group.say(from, "a", answer);
    expect([group.get("a").role, group.get("a").term]).toEqual(["pre-candidate", 2]);
  });

  it("end at once when a majority has refused", () => {
    const group = new Cores("abc");
    group.tick("a", 10);
    for (const from of "bc") group.say(from, "a", { type: "vote-reply", term: 1, isPre: true, isGranted: false });
    expect(group.get("a").role).toBe("follower");
  });

  it("get no vote from a member that knows the term's leader", () => {
    const group = new Cores("abc");
    group.elect("a", ({ to, message }) => to === "c" && message.type === "vote");
    expect([group.get("c").leader, group.get("c").state.vote]).toEqual(["a", undefined]);
    const ask = { ...vote, term: 2, lastIndex: 9, lastTerm: 9 };
    expect(group.say("b", "c", ask)).toMatchObject([{ isGranted: false }]);
  });

  it("a leader ignores a request of its own term to campaign", () => {
    const group = new Cores("abc");
    const leader = group.elect("a");
    expect(group.say("b", "a", { type: "timeout-now", term: 2 })).toEqual([]);
    expect([leader.role, leader.term]).toEqual(["leader", 2]);
  });

  it("a candidate follows a leader of its term", () => {
    const group = new Cores("abc");
    group.step("a", { type: "message", from: "b", message: { type: "timeout-now", term: 1 } });
    expect(group.get("a").role).toBe("candidate");
    group.say("b", "a", { type: "heartbeat", term: 2, commit: 0, round: 0 });
    expect([group.get("a").role, group.get("a").leader]).toEqual(["follower", "b"]);
  });
});

describe("5.4.1: the election restriction", () => {
  it.each([
    [2, 1, true, "the same log"],
    [3, 1, true, "longer in the same term"],
    [1, 1, false, "shorter in the same term"],
    [1, 2, true, "shorter, of a later term"],
    [9, 0, false, "longer, of an earlier term"],
  ])("a candidate whose log ends at index %i, term %i gets the vote: %s (%s)", (lastIndex, lastTerm, isGranted) => {
    const group = new Cores("abc");
    group.add("c", [{ index: 1, term: 1, membership: membershipOf("abc") }, entry(2, 1)]);
    expect(group.say("a", "c", { ...vote, term: 4, lastIndex, lastTerm })).toMatchObject([{ isGranted }]);
    expect(group.say("a", "c", { ...vote, isPre: true, term: 9, lastIndex, lastTerm })).toMatchObject([{ isGranted }]);
  });
});

describe("thesis 9.6: pre-vote", () => {
  it("changes neither the candidate's term nor the voter's", () => {
    const group = new Cores("abc");
    group.tick("a", 10);
    const answers = group.say("a", "b", { ...vote, isPre: true, term: 2 });
    expect(answers).toEqual([{ type: "vote-reply", term: 2, isPre: true, isGranted: true }]);
    expect([group.get("a").term, group.get("b").term]).toEqual([1, 1]);
  });

  it("a member that was cut off for long rejoins without disrupting the leader", () => {
    const group = new Cores("abc");
    const leader = group.elect("a");
    group.tick("c", 500);
    group.mail = [];
    expect(group.get("c").term).toBe(2);
    group.tick("c", 20);
    group.settle();
    expect([leader.isLeading, leader.term]).toEqual([true, 2]);
  });

  it("a member with an old term learns the current one from a rejected pre-vote", () => {
    const group = new Cores("abc");
    group.say("c", "b", { ...vote, term: 7, isTransfer: true, lastIndex: 0, lastTerm: 0 });
    group.tick("a", 10);
    group.settle(({ to, from }) => to === "c" || from === "c");
    expect(group.get("a").term).toBe(7);
  });

  it("a member with a higher term makes the leader step down and adopt that term", () => {
    const group = new Cores("abc");
    const leader = group.elect("a");
    group.step("c", { type: "message", from: "a", message: { type: "timeout-now", term: 2 } });
    group.mail = [];
    group.tick("a", 2);
    group.settle();
    expect([leader.isLeading, leader.term]).toEqual([false, 3]);
    group.elect("b");
    expect(group.get("c").leader).toBe("b");
  });
});

describe("thesis 4.2.3: stickiness", () => {
  it("a member that hears the leader ignores candidates until the minimum election timeout has passed", () => {
    const group = new Cores("abc");
    group.elect("a");
    const ask = { ...vote, term: 9, lastIndex: 9, lastTerm: 9 };
    expect(group.say("b", "c", ask)).toEqual([]);
    expect(group.say("b", "a", ask)).toEqual([]);
    group.tick("c", 10);
    group.mail = [];
    expect(group.say("b", "c", { ...ask, isPre: true })).toMatchObject([{ isGranted: true }]);
  });

  it("a follower ignores candidates again after the leader's next message", () => {
    const group = new Cores("abc");
    group.elect("a");
    group.step("c", { type: "peer-down", id: "a" });
    group.say("a", "c", { type: "heartbeat", term: 2, commit: 2, round: 9 });
    expect(group.say("b", "c", { ...vote, term: 3, lastIndex: 9, lastTerm: 9 })).toEqual([]);
  });

  it("a leader ignores candidates, however long its election took", () => {
    const group = new Cores("abc", { random: () => 0.99 });
    group.tick("a", 19);
    group.settle(({ message }) => message.type === "vote" && !message.isPre);
    group.tick("a", 15);
    group.say("b", "a", { type: "vote-reply", term: 2, isPre: false, isGranted: true });
    expect(group.say("c", "a", { ...vote, term: 9, lastIndex: 9, lastTerm: 9 })).toEqual([]);
    expect(group.get("a").isLeading).toBe(true);
  });

  it("an election that the leader requested is not ignored", () => {
    const group = new Cores("abc");
    group.elect("a");
    expect(group.say("b", "c", { ...vote, term: 3, isTransfer: true, lastIndex: 2, lastTerm: 2 })).toMatchObject([
      { isGranted: true },
    ]);
  });

  it("losing the connection to the leader starts an election early, which needs a majority that lost it too", () => {
    const group = new Cores("abcde");
    const leader = group.elect("a");
    group.step("b", { type: "peer-down", id: "a" });
    group.tick("b", 3);
    group.settle();
    expect(leader.isLeading).toBe(true);
    for (const id of "bcd") group.step(id, { type: "peer-down", id: "a" });
    group.cores.delete("a");
    group.tick("b", 20);
    group.settle();
    expect(group.get("b").isLeading).toBe(true);
  });
});

describe("members that notice the leader's death at the same moment", () => {
  /** `a` led and is gone. The others have asked for pre-votes, and nobody has answered yet. */
  function asking(): Cores {
    const group = new Cores("abc");
    group.elect("a");
    group.cores.delete("a");
    for (const id of "bc") group.step(id, { type: "peer-down", id: "a" });
    for (const id of "bc") group.tick(id);
    expect([group.get("b").role, group.get("c").role]).toEqual(["pre-candidate", "pre-candidate"]);
    return group;
  }

  it("elect one of them without a split vote, whichever request arrives first", () => {
    for (const isReversed of [false, true]) {
      const group = asking();
      if (isReversed) group.mail.reverse();
      group.settle();
      expect([group.get("c").isLeading, group.get("b").leader, group.get("c").term]).toEqual([true, "c", 3]);
    }
  });

  it("elect one at once, even if the other still had its leader at the first request", () => {
    const group = new Cores("abc");
    group.elect("a");
    group.cores.delete("a");
    for (const id of "cb") {
      group.step(id, { type: "peer-down", id: "a" });
      group.tick(id);
      group.settle();
    }
    expect([group.get("c").isLeading, group.get("b").leader]).toEqual([true, "c"]);
  });

  it("soon elect the only one that can reach a majority, although another has a higher id", () => {
    const group = new Cores("abcde");
    group.elect("a");
    for (const id of "ab") group.cores.delete(id);
    for (const id of "cde") group.step(id, { type: "peer-down", id: "a" });
    for (let i = 0; i < 6; i++) {
      for (const id of "cde") group.tick(id);
      group.settle(({ from, to }) => [from, to].sort().join("") === "ce");
    }
    expect(group.get("d").isLeading).toBe(true);
  });

  it("grant the rival's pre-vote if it is for a later term", () => {
    const group = asking();
    group.mail = [];
    expect(group.say("b", "c", { ...vote, isPre: true, term: 4, lastIndex: 2, lastTerm: 2 })).toMatchObject([
      { type: "vote-reply", isGranted: true },
    ]);
  });

  it("grant the rival's pre-vote once their own has not succeeded", () => {
    const group = asking();
    group.mail = [];
    group.tick("c", 2);
    expect(group.say("b", "c", { ...vote, isPre: true, term: 3, lastIndex: 2, lastTerm: 2 })).toMatchObject([
      { type: "vote-reply", isGranted: true },
    ]);
  });
});

describe("thesis 6.2: check-quorum", () => {
  it("a leader that hears no majority for a timeout steps down", () => {
    const group = new Cores("abc");
    const leader = group.elect("a");
    for (let i = 0; i < 30; i++) {
      group.tick("a");
      group.settle(({ to }) => to === "c");
    }
    expect(leader.isLeading).toBe(true);
    group.tick("a", 12);
    expect([leader.role, leader.leader, leader.term]).toEqual(["follower", undefined, 2]);
  });
});

describe("thesis 3.10: leadership transfer", () => {
  it("brings the target up to date first, then tells it to campaign, and accepts no proposals meanwhile", () => {
    const group = new Cores("abc");
    group.elect("a");
    group.slow.add("b");
    group.propose("a", "x");
    group.settle();
    group.step("a", { type: "transfer", to: "b" });
    expect(group.propose("a", "y").refused?.code).toBe("busy");
    expect(group.step("a", { type: "change", change: { kind: "remove", id: "c" } }).refused?.code).toBe("busy");
    expect(group.mail).toEqual([]);
    group.slow.clear();
    group.step("b", { type: "durable", write: 99 });
    group.settle();
    expect([group.get("b").isLeading, group.get("a").leader, group.get("b").term]).toEqual([true, "b", 3]);
  });

  it("is given up after a timeout, and proposals continue", () => {
    const group = new Cores("abc");
    group.elect("a");
    group.step("a", { type: "transfer", to: "b" });
    group.mail = [];
    let failed: string | undefined;
    for (let i = 0; i < 12; i++) {
      failed ??= group.step("a", { type: "tick" }).transferFailed;
      group.settle(({ to }) => to === "b");
    }
    expect(failed).toMatch(/b did not take over/);
    expect(group.propose("a", "y").accepted).toBeDefined();
  });

  it("tells the target only once: a second election would disturb the first", () => {
    const group = new Cores("abc");
    group.elect("a");
    for (let asked = 0; asked < 2; asked++) group.step("a", { type: "transfer", to: "b" });
    expect(group.mail.map(({ to, message }) => [to, message.type])).toEqual([["b", "timeout-now"]]);
  });

  it("goes only to a voter", () => {
    const group = new Cores("abc");
    group.elect("a");
    expect(group.step("a", { type: "transfer", to: "x" }).refused?.code).toBe("invalid");
    expect(group.step("b", { type: "transfer", to: "b" }).refused?.code).toBe("no-leader");
  });
});

describe("a member that is starved of CPU time", () => {
  /** Counts its ticks, during which no message arrives. */
  function ticksUntil(group: Cores, id: string, isOver: () => boolean): number {
    let ticks = 0;
    for (; !isOver() && ticks < 1000; ticks++) group.step(id, { type: "tick", isStarved: true });
    return ticks;
  }

  it("waits four election timeouts for its leader, and as a leader for its followers", () => {
    const group = new Cores("abc");
    group.elect("a");
    for (const id of "ba") {
      const ticks = ticksUntil(group, id, () => group.get(id).leader === undefined);
      expect(Math.floor(ticks / 10)).toBe(4);
    }
  });

  it("completes a transfer whose target needs three election timeouts to catch up", () => {
    const group = new Cores("abc");
    group.elect("a");
    group.propose("a", "x");
    group.step("a", { type: "transfer", to: "b" });
    for (let i = 0; i < 30; i++) group.step("a", { type: "tick", isStarved: true });
    group.settle();
    expect(group.get("b").isLeading).toBe(true);
  });
});
