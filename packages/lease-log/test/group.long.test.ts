import { until } from "@coracle/testing";
import { afterEach, describe, expect, it } from "vitest";
import { bytes, Group } from "./support/group.ts";
import { ListMachine } from "./support/machine.ts";

let group: Group;
afterEach(() => group.close());

const same = (lists: readonly (readonly string[])[]) => new Set(lists.map((list) => list.join())).size === 1;
const converged = () => same([...group.members.values()].map((member) => member.machine.list));

describe("a group of three in sync mode", () => {
  it("elects one primary, adds the others to the in-sync set, and replicates", async () => {
    group = await Group.open(["a", "b", "c"]);
    const primary = await group.primaryWith(3);
    const results = await Promise.all(Array.from({ length: 200 }, (_, i) => primary.log.propose(bytes(`w${i}`))));
    expect(results).toEqual(Array.from({ length: 200 }, (_, i) => i + 1));
    await until(converged, "equal lists");
    expect(primary.machine.list).toHaveLength(200);
    const replica = [...group.members.values()].find((member) => member !== primary);
    await expect(replica?.log.propose(bytes("x"))).rejects.toMatchObject({ code: "not-primary", primary: primary.id });
    await until(() => (replica?.log.status().staleMs ?? Infinity) < 500, "a fresh replica");
  });

  it("fails over without losing an acknowledged write, and the old primary rejoins from its disk", async () => {
    group = await Group.open(["a", "b", "c"]);
    const first = await group.primaryWith(3);
    const acknowledged: string[] = [];
    for (let i = 0; i < 50; i++) {
      await first.log.propose(bytes(`before${i}`));
      acknowledged.push(`before${i}`);
    }
    await group.crash(first.id);
    const second = await group.primaryWith(1);
    expect(second.id).not.toBe(first.id);
    expect(second.machine.list).toEqual(acknowledged);
    await second.log.propose(bytes("after"));
    expect(second.log.status().epoch).toBeGreaterThan(first.log.status().epoch);
    const back = await group.start(first.id);
    await group.primaryWith(3);
    await until(() => back.machine.list.includes("after") && converged(), "the old primary to catch up");
  });

  it.each(["sync", "async"] as const)(
    "fails over at once when a %s primary stops and the API refuses to release its Lease",
    async (mode) => {
      group = await Group.open(["a", "b", "c"], { mode });
      const { id, election } = await group.primaryWith(3);
      election.isRefused = true;
      group.lease.expiresAt = Number.POSITIVE_INFINITY;
      await group.leave(id);
      const next = await group.primaryWith(2);
      expect(next.log.status().epoch).toBeGreaterThan(1);
      expect(await next.log.propose(bytes("after"))).toBe(1);
    },
  );

  it("has a stopping member abstain from elections, so that it can't retake the Lease that it releases", async () => {
    group = await Group.open(["a", "b", "c"]);
    const { log } = await group.primaryWith(3);
    const record = { holder: undefined, epoch: log.status().epoch, annotations: {} };
    expect(log.candidacy(record)).not.toMatchObject({ abstain: "this node is stopping" });
    const stopped = log.stop();
    expect(log.candidacy(record)).toEqual({ abstain: "this node is stopping" });
    await stopped;
  });

  it("stops when all members stop at once, although nobody takes the Lease", async () => {
    group = await Group.open(["a", "b", "c"]);
    await group.primaryWith(3);
    const members = [...group.members.values()];
    for (const { election } of members) election.kill();
    await Promise.all(members.map(({ log }) => log.stop()));
    for (const { log } of members) expect(log.refusal()).toMatchObject({ code: "closed" });
  });

  it("settles every proposal that is made while the primary stops", async () => {
    group = await Group.open(["a"]);
    const { log } = await group.primaryWith(1);
    let isStopped = false;
    const stopped = log.stop().then(() => {
      isStopped = true;
    });
    const writes: Promise<unknown>[] = [];
    while (!isStopped) {
      writes.push(log.propose(bytes("w")).catch(() => undefined));
      await new Promise((resolve) => setImmediate(resolve));
    }
    await stopped;
    expect(writes.length).toBeGreaterThan(0);
    await Promise.all(writes);
  });

  it("hands over on request, while writes continue", async () => {
    group = await Group.open(["a", "b", "c"]);
    const primary = await group.primaryWith(3);
    const to = primary.id === "a" ? "b" : "a";
    const writes = Array.from({ length: 100 }, (_, i) => primary.log.propose(bytes(`w${i}`)));
    await Promise.all([primary.log.switchover(to), ...writes]);
    await until(() => group.get(to).log.status().role === "primary", "the successor");
    await group.get(to).log.readBarrier();
    expect(group.get(to).machine.list).toHaveLength(100);
    await expect(group.get(to).log.switchover("nobody")).rejects.toMatchObject({ code: "switchover-failed" });
  });

  it("keeps accepting writes when a replica leaves, and hands over when the primary leaves", async () => {
    group = await Group.open(["a", "b", "c"]);
    const primary = await group.primaryWith(3);
    const other = primary.id === "a" ? "b" : "a";
    await group.leave(other);
    expect(primary.log.status().inSync).not.toContain(other);
    await primary.log.propose(bytes("one"));
    await group.leave(primary.id);
    const last = await group.primaryWith(1);
    await last.log.propose(bytes("two"));
    expect(last.machine.list).toEqual(["one", "two"]);
  });

  it("continues while the Kubernetes API is unavailable, and promotes nobody", async () => {
    group = await Group.open(["a", "b", "c"]);
    const primary = await group.primaryWith(3);
    group.lease.isAway = true;
    await until(() => primary.election.term === undefined, "the end of the term");
    for (let i = 0; i < 20; i++) await primary.log.propose(bytes(`w${i}`));
    await primary.log.readBarrier();
    expect(group.primary).toBe(primary);
    const { epoch } = primary.log.status();
    group.lease.isAway = false;
    // The status shows the new epoch while it is still being saved, and a write in that moment gets `not-primary`.
    await until(() => primary.log.status().epoch > epoch && primary.log.canRead(), "a new epoch of the same primary");
    await primary.log.propose(bytes("last"));
    expect(primary.machine.list).toHaveLength(21);
  });

  it("loses its primary if a replica stops confirming it while the Kubernetes API is unavailable", async () => {
    group = await Group.open(["a", "b", "c"]);
    const primary = await group.primaryWith(3);
    const silent = primary.id === "a" ? "b" : "a";
    group.lease.isAway = true;
    await group.crash(silent);
    const write = primary.log.propose(bytes("x")).catch((error: unknown) => error);
    await until(() => group.primary === undefined, "no primary");
    expect(await write).toMatchObject({ code: "indeterminate" });
    await expect(primary.log.readBarrier()).rejects.toMatchObject({ code: "not-primary" });
  });
});

describe("durability and recovery", () => {
  it("a replica that is far behind installs a snapshot, then follows the log", async () => {
    const taken: string[] = [];
    const options = {
      limits: { retainBytes: 1, cacheBytes: 1 },
      timing: { compactMs: 5 },
      metrics: { snapshotInstalled: (from: string) => void taken.push(from) },
    };
    group = await Group.open(["a"], options);
    const primary = await group.primaryWith(1);
    // Segments of 32 MiB are only dropped as a whole, so the log must be longer than that.
    for (let i = 0; i < 40; i++) await primary.log.propose(Buffer.alloc(1 << 20, 65 + (i % 26)));
    const fresh = await group.start("b");
    await group.primaryWith(2);
    await primary.log.propose(bytes("end"));
    await until(() => fresh.machine.list.at(-1) === "end", "the replica");
    expect(fresh.machine.list).toEqual(primary.machine.list);
    expect(taken).toEqual(["a"]);
  });

  it("stop() waits for a running flush, then flushes the state again", async () => {
    const stateMachine = new ListMachine();
    const flush = stateMachine.flush.bind(stateMachine);
    const flushes: string[] = [];
    let goOn = () => {};
    const gate = new Promise<void>((resolve) => {
      goOn = resolve;
    });
    stateMachine.flush = async () => {
      flushes.push("begins");
      await gate;
      await flush();
      flushes.push("ends");
    };
    group = await Group.open(["a"], { stateMachine, timing: { compactMs: 5 } });
    await until(() => flushes.length === 1, "a flush");
    const { log } = group.get("a");
    const stopped = log.stop();
    await until(() => log.refusal()?.code === "closed", "the stop to come to its flush");
    goOn();
    await stopped;
    expect(flushes).toEqual(["begins", "ends", "begins", "ends"]);
  });

  it("no acknowledged write is lost when all members crash at once", async () => {
    group = await Group.open(["a", "b", "c"]);
    const primary = await group.primaryWith(3);
    await primary.log.proposeAll(Array.from({ length: 30 }, (_, i) => bytes(`w${i}`)));
    for (const id of ["a", "b", "c"]) await group.crash(id);
    for (const id of ["a", "b", "c"]) await group.start(id);
    const next = await group.primaryWith(1);
    expect(next.machine.list).toEqual(Array.from({ length: 30 }, (_, i) => `w${i}`));
  });

  it("a primary with a full disk hands over to a replica with free space, never to another full one", async () => {
    const full = new Set<string>();
    group = await Group.open(["a", "b", "c"], (id) => ({
      timing: { slowReplicaMs: 100 },
      isFull: () => full.has(id),
    }));
    const primary = await group.primaryWith(3);
    const [next, roomy] = [...group.members.keys()].filter((id) => id !== primary.id) as [string, string];
    full.add(next);
    const isKnown = () => primary.log.status().replicas.some(({ id, isFull }) => id === next && isFull);
    await until(isKnown, "the primary to know it");
    full.add(primary.id);
    await until(() => group.get(roomy).log.status().role === "primary", "the one with room to lead");
    await group.primaryWith(3);
    await group.get(roomy).log.propose(bytes("w"));
    full.add(roomy);
    await until(
      () =>
        group
          .get(roomy)
          .log.status()
          .replicas.every(({ isFull }) => isFull),
      "all to be full",
    );
    expect(group.get(roomy).log.status().role).toBe("primary");
  });

  it("an in-sync member whose disk was wiped does not become primary, and copies the data again", async () => {
    group = await Group.open(["a", "b"]);
    const primary = await group.primaryWith(2);
    await primary.log.propose(bytes("precious"));
    const other = primary.id === "a" ? "b" : "a";
    // At once, or the primary might still remove the other one from the in-sync set.
    await Promise.all([group.crash(other), group.crash(primary.id)]);
    await group.wipe(primary.id);
    const wiped = await group.start(primary.id);
    await until(() => /disk is empty/.test(wiped.election.lastAbstention ?? ""), "the empty one to abstain");
    expect(group.primary).toBeUndefined();
    await group.start(other);
    await group.primaryWith(2);
    await until(() => wiped.machine.list.includes("precious"), "the copy");
  });

  it("a member with another cluster's disk is refused, and joins once the disk is wiped", async () => {
    group = await Group.open(["a"]);
    await group.primaryWith(1);
    await group.crash("a");
    group.directory.set("a", undefined);
    group.lease.record = undefined;
    await group.start("b");
    await group.primaryWith(1);
    const foreign = await group.start("a");
    await until(() => /another cluster/.test(foreign.log.status().blocked ?? ""), "the refusal");
    expect(group.get("b").log.status().inSync).toEqual(["b"]);
    await group.crash("a");
    await group.wipe("a");
    await group.start("a");
    await group.primaryWith(2);
  });

  it("after the Lease is deleted, no primary is elected until the whole last in-sync set is back", async () => {
    group = await Group.open(["a", "b"]);
    const primary = await group.primaryWith(2);
    await primary.log.propose(bytes("kept"));
    const other = primary.id === "a" ? "b" : "a";
    await until(() => group.get(other).machine.list.length === 1, "replication");
    await group.crash(primary.id);
    await group.crash(other);
    group.lease.record = undefined;
    const alone = await group.start(other);
    await until(() => /no record/.test(alone.election.lastAbstention ?? ""), "the lone one to abstain");
    await group.start(primary.id);
    const next = await group.primaryWith(2);
    expect(next.machine.list).toEqual(["kept"]);
  });
});

describe("a Lease that is rolled back to an older state", () => {
  /** Three members. `behind` misses the second half of 100 writes, and `saved` is the Lease from before that half. */
  async function leaveBehind() {
    group = await Group.open(["a", "b", "c"]);
    const primary = await group.primaryWith(3);
    const [behind, other] = [...group.members.keys()].filter((id) => id !== primary.id) as [string, string];
    await primary.log.proposeAll(Array.from({ length: 50 }, (_, i) => bytes(`w${i}`)));
    const saved = group.lease.record;
    await group.crash(behind);
    const isKnown = () => [primary, group.get(other)].every(({ log }) => log.status().inSync.length === 2);
    await until(isKnown, "both to know that two are in sync");
    await primary.log.proposeAll(Array.from({ length: 50 }, (_, i) => bytes(`w${50 + i}`)));
    return { primary, behind, other, saved };
  }
  const all = Array.from({ length: 100 }, (_, i) => `w${i}`);

  it("is rewritten by its holder, which stays primary", async () => {
    const { primary, saved } = await leaveBehind();
    const { epoch } = primary.log.status();
    group.lease.record = saved;
    await until(() => group.lease.record !== saved, "the holder's renewal");
    expect(group.lease.record).toMatchObject({ holder: primary.id, epoch });
    expect(JSON.parse(group.lease.record?.annotations["coracle.dev/in-sync"] ?? "").members).toHaveLength(2);
    await primary.log.propose(bytes("more"));
  });

  it("does not let a stale member become primary, whichever members are down", async () => {
    const { primary, behind, other, saved } = await leaveBehind();
    await group.crash(primary.id);
    await group.crash(other);
    group.lease.record = saved;
    const { epoch } = primary.log.status();
    const { log } = await group.start(other);
    const back = await group.start(behind);
    const advice = /put back to an older state.*start it\. If its disk is lost for good.*in-sync-without=/;
    await until(() => advice.test(log.status().abstention ?? ""), "the other to say what it waits for");
    expect(group.primary).toBeUndefined();
    await group.start(primary.id);
    const next = await group.primaryWith(3);
    expect(next.id).not.toBe(behind);
    expect(next.log.status().epoch).toBeGreaterThan(epoch);
    await until(() => converged() && next.machine.list.length === 100, "all to hold everything");
    expect(back.machine.list).toEqual(all);
  });

  it.each([false, true])(
    "allows an election once the operator writes off a member's disk (it returns empty: %s)",
    async (isBack) => {
      const { primary, behind, other, saved } = await leaveBehind();
      await group.crash(primary.id);
      await group.crash(other);
      group.lease.record = saved;
      const { log } = await group.start(other);
      await group.start(behind);
      if (isBack) {
        await group.wipe(primary.id);
        await group.start(primary.id);
      }
      const advice = new RegExp(`${isBack ? "lost its data" : "start it"}.*kubectl annotate .*-without=${primary.id}`);
      await until(() => advice.test(log.status().abstention ?? ""), "the advice");
      const given = { ...saved?.annotations, "coracle.dev/in-sync-without": primary.id };
      group.lease.record = saved && { ...saved, annotations: given };
      const next = await group.primaryWith(isBack ? 3 : 2);
      expect(next.id).toBe(other);
      expect(next.machine.list).toEqual(all);
      expect(group.lease.record?.annotations).not.toHaveProperty("coracle.dev/in-sync-without");
    },
  );
});

describe("async mode", () => {
  it("acknowledges writes without a replica, and a former primary's diverged state is replaced", async () => {
    group = await Group.open(["a", "b"], { mode: "async" });
    const primary = await group.primaryWith(2);
    const other = primary.id === "a" ? "b" : "a";
    await primary.log.propose(bytes("both"));
    await until(() => group.get(other).machine.list.length === 1, "replication");
    await group.crash(other);
    await primary.log.propose(bytes("lost"));
    await group.crash(primary.id);
    await group.start(other);
    const next = await group.primaryWith(1);
    expect(next.id).toBe(other);
    await next.log.propose(bytes("new"));
    const back = await group.start(primary.id);
    await until(() => back.machine.list.join() === "both,new", "the former primary to be put right");
  });
});

describe("minInSync", () => {
  it("refuses writes with the code `blocked` while too few members are in sync", async () => {
    group = await Group.open(["a", "b"], { minInSync: 2 });
    const primary = await group.primaryWith(2);
    await primary.log.propose(bytes("one"));
    const other = primary.id === "a" ? "b" : "a";
    await group.crash(other);
    await until(() => primary.log.status().blocked !== undefined, "the block");
    await expect(primary.log.propose(bytes("two"))).rejects.toMatchObject({ code: "blocked" });
    expect(primary.log.status().inSync).toHaveLength(2);
    await group.start(other);
    await until(() => primary.log.status().blocked === undefined, "the end of the block");
    await primary.log.propose(bytes("three"));
  });
});
