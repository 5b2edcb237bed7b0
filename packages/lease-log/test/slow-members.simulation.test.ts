/** Slow disks and links that come and go: who leaves the in-sync set, and who must not. `SIM_SEEDS=50` runs more seeds. */
import { seedCount } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { readRecord } from "../src/core/in-sync-record.ts";
import { FaultsOnGoodNetwork, type Group } from "./sim/fault-source.ts";
import type { SimNode } from "./sim/node.ts";
import { type RunOptions, run, SHORT } from "./sim/world.ts";

type Cause = "disk" | "link";

/** A group whose members are all in sync. */
class Scene {
  readonly group: Group;
  readonly first: string;
  readonly replicas: readonly [string, string];
  /** Each in-sync set since then. */
  readonly sets: (readonly string[])[] = [];
  readonly #epoch: number;

  constructor(group: Group) {
    this.group = group;
    for (const id of group.ids) this.node(id).diskStalls = 0;
    group.scheduler.runUntil(8000);
    expect(this.inSync).toEqual(group.ids);
    this.first = this.primary as string;
    this.replicas = this.except(this.first) as [string, string];
    this.#epoch = group.lease.current.value?.epoch ?? 0;
  }

  node = (id: string) => this.group.node(id) as SimNode;
  except = (id: string) => this.group.ids.filter((other) => other !== id);

  get primary() {
    return this.group.ids.find((id) => this.group.node(id)?.isPrimary);
  }

  get inSync() {
    return readRecord(this.group.lease.current.value, "in-sync")?.members.toSorted() ?? [];
  }

  get elections() {
    return (this.group.lease.current.value?.epoch ?? 0) - this.#epoch;
  }

  get status() {
    const { core, clock } = this.node(this.primary as string);
    return core.status(clock.now());
  }

  slow(id: string, cause: Cause, ms: number): void {
    if (cause === "disk") this.node(id).syncMs = ms;
    else for (const other of this.except(id)) this.group.network.delay(other, id, ms);
  }

  pass(ms: number): void {
    const { scheduler, ids } = this.group;
    for (const end = scheduler.now + ms; scheduler.now < end;) {
      scheduler.runUntil(scheduler.now + 10);
      if (String(this.inSync) !== String(this.sets.at(-1) ?? ids)) this.sets.push(this.inSync);
    }
  }
}

/** Plays the script for each seed, heals the group, and checks all of the log's guarantees. */
function play(script: (scene: Scene) => void, options: Partial<RunOptions> & { pauseMs?: number } = {}): void {
  class Scripted extends FaultsOnGoodNetwork {
    start(): void {
      script(new Scene(this.group));
    }

    protected repair(): void {
      this.group.network.heal();
      for (const id of this.group.ids) {
        this.group.boot(id);
        (this.group.node(id) as SimNode).syncMs = 0;
      }
    }
  }
  const pace = { ...SHORT, faultyMs: 0, healedMs: 8000, pauseMs: options.pauseMs ?? 600 };
  const common = {
    faults: Scripted,
    pace,
    fastFailover: "all",
    monitored: "all",
    minInSync: 1,
    retainEntries: 1e6,
  } as const;
  for (let seed = 1; seed <= seedCount(5); seed++)
    expect(run({ seed, ...common, ...options }).problems, `seed ${seed}`).toEqual([]);
}

const leavesAndReturns = (role: string, cause: Cause, ms: number, baseMs: number) => (scene: Scene) => {
  const id = role === "primary" ? scene.first : scene.replicas[0];
  for (const each of scene.group.ids) scene.slow(each, "disk", baseMs);
  scene.slow(id, cause, ms);
  scene.pass(10_000);
  expect(scene.inSync).toEqual(scene.except(id));
  scene.pass(15_000);
  expect(scene.status.slowMembers).toMatchObject([{ id, cause }]);
  scene.slow(id, cause, cause === "disk" ? baseMs : 0);
  scene.pass(15_000);
  expect(scene.sets).toEqual([scene.except(id), scene.group.ids]);
  expect([scene.elections, scene.status.slowMembers]).toEqual([Number(role === "primary"), []]);
};

describe.each(["replica", "primary"])(
  "a slow %s is out within 10 s, stays out, and is back after it recovers",
  (role) => {
    it.each<[Cause, number, number]>([
      ["disk", 30, 2],
      ["disk", 80, 20],
      ["disk", 400, 2],
      ["disk", 3000, 20],
      ["link", 30, 2],
      ["link", 400, 20],
    ])("%s of %i ms, where syncs take %i", (cause, ms, baseMs) => play(leavesAndReturns(role, cause, ms, baseMs)));

    it("without clients", () => play(leavesAndReturns(role, "disk", 400, 0), { pauseMs: 1e9 }));
    it("with many writes", () => play(leavesAndReturns(role, "disk", 100, 0), { pauseMs: 60 }));
  },
);

it.each([1000, 3000])("a replica whose link takes %i ms, longer than a promise lasts, stays out", (ms) =>
  play(leavesAndReturns("replica", "link", ms, 0)),
);

it("a primary whose links take 900 ms hands over", () => play(leavesAndReturns("primary", "link", 900, 0)));

it("one slow link counts against the replica, not the primary", () =>
  play((scene) => {
    scene.group.network.delay(scene.first, scene.replicas[0], 100);
    scene.pass(20_000);
    expect([scene.sets, scene.elections]).toEqual([[scene.except(scene.replicas[0])], 0]);
  }));

it("a replica that is slow again and again stays out", () =>
  play((scene) => {
    for (let turn = 0; turn < 16; turn++) {
      scene.slow(scene.replicas[0], "disk", turn % 2 === 0 ? 200 : 0);
      scene.pass(8000);
    }
    expect(scene.sets.map((set) => set.length)).toEqual([2, 3, 2]);
  }));

describe.each<Cause>(["disk", "link"])("with slow %ss", (cause) => {
  const changesNothing =
    (choose: (scene: Scene) => readonly string[], ms = 200) =>
    (scene: Scene) => {
      for (const delayMs of [ms, 0]) {
        for (const id of choose(scene)) scene.slow(id, cause, delayMs);
        scene.pass(15_000);
      }
      expect([scene.sets, scene.elections]).toEqual([[], 0]);
    };

  it("nothing changes if all are slow", () => play(changesNothing(({ group }) => group.ids)));
  it("nothing changes if both replicas are slow", () => play(changesNothing(({ replicas }) => replicas)));
  it("nothing changes for 8 ms", () => play(changesNothing(({ first }) => [first], 8)));
  it("nothing changes if minInSync needs all", () => {
    play(
      changesNothing(({ first }) => [first]),
      { minInSync: 3 },
    );
    play(
      changesNothing(({ replicas }) => [replicas[0]]),
      { minInSync: 3 },
    );
  });

  it("the last replica stays in sync", () =>
    play((scene) => {
      scene.group.crash(scene.replicas[1]);
      scene.slow(scene.replicas[0], cause, 200);
      scene.pass(20_000);
      expect(scene.sets).toEqual([scene.except(scene.replicas[1])]);
    }));

  it.each(["replica", "primary"])("the slow replica is back before a %s that has died leaves the set", (role) =>
    play((scene) => {
      const dead = role === "primary" ? scene.first : scene.replicas[1];
      scene.slow(scene.replicas[0], cause, 400);
      scene.pass(10_000);
      scene.group.crash(dead);
      scene.pass(15_000);
      expect(scene.inSync).toEqual(scene.except(dead));
      expect(Math.min(...scene.sets.map((set) => set.length))).toBe(2);
    }),
  );
});

it("a switchover to a slow replica is refused, although it is in sync", () =>
  play(
    (scene) => {
      scene.slow(scene.replicas[0], "disk", 100);
      scene.pass(10_000);
      scene.node(scene.first).handOver(scene.replicas[0]);
      scene.pass(3000);
      expect(scene.elections).toBe(0);
    },
    { minInSync: 3 },
  ));

it("a replica whose event loop is blocked again and again is not slow", () =>
  play((scene) => {
    for (const ms of [6000, 300, 2000, 300, 300, 2000, 900, 900, 900, 900]) {
      scene.node(scene.replicas[0]).block();
      scene.pass(ms);
      scene.node(scene.replicas[0]).wake();
      scene.pass(100);
      expect(scene.status.slowMembers).toEqual([]);
    }
  }));
