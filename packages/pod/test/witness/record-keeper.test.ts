import { existsSync } from "node:fs";
import { join } from "node:path";
import { KubeError } from "@coracle/kube";
import { tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { silentLogger } from "../../src/index.ts";
import type { DiskState } from "../../src/witness/record.ts";
import { RecordKeeper } from "../../src/witness/record-keeper.ts";

const folder = tempDir(beforeAll, afterAll);
const EMPTY = { store: "a", position: 0 };
const at = (position: number, more: Partial<DiskState> = {}): DiskState => ({ store: "a", position, ...more });

/** A ConfigMap with versions, and members that share it. */
class Cluster {
  object = { metadata: { uid: "here", resourceVersion: "0", annotations: {} }, data: {} as Record<string, string> };
  failure: KubeError["code"] | undefined;
  writes = 0;
  nowMs = 1_700_000_000_000;

  readonly #access = {
    name: "witness",
    read: async () => {
      if (this.failure) throw new KubeError(this.failure, this.failure);
      return structuredClone(this.object);
    },
    replace: async (object) => {
      if (object.metadata.resourceVersion !== this.object.metadata.resourceVersion)
        throw new KubeError("conflict", "changed");
      this.object = { ...object, metadata: { ...object.metadata, resourceVersion: String(++this.writes) } };
    },
    close() {},
  };

  get record() {
    return JSON.parse(this.object.data.store);
  }

  async start(disk: DiskState, data = {}) {
    const clock = { now: () => this.nowMs, wallMs: () => this.nowMs };
    const onClosed = vi.fn();
    const read = () => member.disk;
    const warn = vi.fn();
    const options = { logger: { ...silentLogger, info() {}, warn }, clock, onClosed };
    const keeper = new RecordKeeper(this.#access, { record: "store", read, ...data }, options);
    const commands = () => warn.mock.calls.flatMap(([, fields]) => fields?.toAcceptTheLoss ?? []);
    const member = { disk, keeper, onClosed, warn, commands, serves: () => keeper.missing() === undefined };
    await keeper.tick();
    return member;
  }

  async pass(seconds: number, ...members) {
    for (let second = 0; second < seconds; second++) {
      this.nowMs += 1000;
      await Promise.all(members.map(({ keeper }) => keeper.tick()));
    }
  }

  annotate(consent: string) {
    Object.assign(this.object.metadata.annotations, Object.fromEntries([consent.split("=")]));
  }
}

async function clusterAt(disk: DiskState): Promise<Cluster> {
  const cluster = new Cluster();
  await cluster.start(disk);
  return cluster;
}

test.each([
  ["a first installation", EMPTY],
  ["the store of an earlier release", at(70)],
])("%s serves, and gets a record", async (_, disk) => {
  const cluster = new Cluster();
  expect((await cluster.start(disk)).serves()).toBe(true);
  expect(cluster.record).toMatchObject({ ...disk, origin: "first-start", location: "here", ancestors: [] });
});

test.each([
  ["empty", EMPTY, "its disk is empty, but the store had reached position 70"],
  ["old", at(69), "its disk is at position 69, but the store had reached 70"],
  ["of another store", at(99, { store: "b" }), "its disk has the store b, but the one that ran here is a"],
  ["without a wallet", at(99, { holds: ["wallet 2"] }), "its volume lacks wallet 1"],
])("a member whose disk is %s waits, and leaves the record alone", async (name, disk, reason) => {
  const cluster = await clusterAt(at(70, { holds: name.includes("wallet") ? ["wallet 1"] : [] }));
  const member = await cluster.start(disk);
  await cluster.pass(60, member);
  await member.keeper.finish();
  expect(member.keeper.missing()?.reason).toBe(reason);
  expect(member.keeper.missing()?.code).toBe(name === "of another store" ? "other-store" : undefined);
  expect(cluster.writes).toBe(1);
});

test("a member serves once it has caught up, and goes on serving while it lags", async () => {
  const cluster = await clusterAt(at(70));
  const member = await cluster.start(EMPTY);
  member.disk = at(70);
  expect(member.serves()).toBe(true);
  await cluster.start(at(90));
  await cluster.pass(30, member);
  expect([member.serves(), cluster.record.position]).toEqual([true, 90]);
});

test("a member that replays its log waits, but reports no loss and takes no consent", async () => {
  const cluster = await clusterAt(at(70));
  const member = await cluster.start(at(0, { isCatchingUp: true }));
  cluster.annotate(`accept-loss.coracle.dev/store=${cluster.record.id}`);
  await cluster.pass(60, member);
  const reason = "it is still catching up, and must reach position 70";
  expect(member.keeper.missing()).toEqual({ record: "store", isOnlyCopy: false, reason });
  expect([member.warn.mock.calls, cluster.writes]).toEqual([[], 1]);
  member.disk = at(70, { isCatchingUp: true });
  expect(member.serves()).toBe(true);
});

test("a member whose log ends before the record reports the loss after its replay", async () => {
  const cluster = await clusterAt(at(70));
  const member = await cluster.start(at(0, { isCatchingUp: true }));
  member.disk = at(69);
  expect(member.keeper.missing()?.consent).toBe(`accept-loss.coracle.dev/store=${cluster.record.id}`);
});

test("the command that accepts a loss is logged only after disk and record have stood still for 30 s", async () => {
  const cluster = await clusterAt(at(70));
  const member = await cluster.start(at(20));
  expect(member.warn).toHaveBeenCalledOnce();
  await cluster.pass(25, member);
  member.disk = at(30);
  await cluster.pass(25, member);
  await cluster.start(at(90));
  await cluster.pass(30, member);
  expect(member.commands()).toEqual([]);
  await cluster.pass(60, member);
  expect(member.commands()).toEqual([
    `kubectl annotate --overwrite configmap witness accept-loss.coracle.dev/store=${cluster.record.id}`,
  ]);
});

test("the command is logged at once for data of which no peer has a copy", async () => {
  const cluster = await clusterAt(at(0, { holds: ["wallet 1"] }));
  expect((await cluster.start(EMPTY, { isOnlyCopy: true })).commands()).toHaveLength(1);
});

test("a store that never had data may begin again", async () => {
  const cluster = await clusterAt(EMPTY);
  expect((await cluster.start({ ...EMPTY, store: "b" })).serves()).toBe(true);
});

test("consent opens all members, begins a history that names its parent, and does not cover a second loss", async () => {
  const cluster = await clusterAt(at(70));
  const parent = cluster.record.id;
  const members = [await cluster.start(EMPTY), await cluster.start(EMPTY)];
  const { consent } = members[0].keeper.missing();
  cluster.annotate(consent);
  await cluster.pass(1, ...members);
  expect(members.map(({ serves }) => serves())).toEqual([true, true]);
  expect(cluster.record).toMatchObject({ origin: "accepted-loss", ancestors: [{ id: parent, position: 70 }] });
  expect(cluster.object.metadata.annotations).toEqual({});

  members[0].disk = at(5);
  await cluster.pass(1, ...members);
  const afterSecondLoss = await cluster.start(EMPTY);
  cluster.annotate(consent);
  await cluster.pass(30, afterSecondLoss);
  expect(afterSecondLoss.serves()).toBe(false);
});

test("a consent that nobody needs is removed", async () => {
  const cluster = await clusterAt(at(70));
  const member = await cluster.start(at(70));
  cluster.annotate(`accept-loss.coracle.dev/store=${cluster.record.id}`);
  await cluster.pass(20, member);
  expect((await cluster.start(EMPTY)).serves()).toBe(false);
});

test("each restore into a new store begins a history, and the disks of an earlier one are old", async () => {
  const cluster = await clusterAt(at(70));
  for (const store of ["b", "c"]) expect((await cluster.start(at(9, { store, isRestored: true }))).serves()).toBe(true);
  expect(cluster.record.ancestors.map(({ store }) => store)).toEqual(["b", "a"]);
  expect((await cluster.start(at(99, { store: "b", isRestored: true }))).serves()).toBe(false);
  expect((await cluster.start(at(8, { store: "c", isRestored: true }))).serves()).toBe(false);
});

test("a restore is recorded within a second, also if a probe has let the member serve first", async () => {
  const cluster = await clusterAt(at(70));
  const member = await cluster.start(at(0, { store: "b" }));
  member.disk = at(9, { store: "b", isRestored: true });
  expect(member.serves()).toBe(true);
  await cluster.pass(1, member);
  expect(cluster.record).toMatchObject({ store: "b", origin: "restore" });
  member.disk = { ...member.disk, position: 11 };
  await member.keeper.finish();
  expect((await cluster.start(at(9, { store: "b", isRestored: true }))).serves()).toBe(false);
});

test("a restore that keeps the id counts once, even if the clock of its machine is ahead", async () => {
  const cluster = await clusterAt(at(70));
  const restored = at(40, { restoredAtMs: cluster.nowMs + 60_000 });
  const member = await cluster.start(restored);
  expect((await cluster.start(restored)).serves()).toBe(true);
  expect(cluster.record).toMatchObject({ origin: "restore", position: 40, ancestors: [{ position: 70 }] });
  member.disk = { ...restored, position: 50 };
  await member.keeper.finish();
  expect((await cluster.start(restored)).serves()).toBe(false);
  expect((await cluster.start(at(40, { restoredAtMs: cluster.nowMs + 90_000 }))).serves()).toBe(true);
});

test("a copy of the disks and of the ConfigMap runs as a history of its own, unless its disks are older", async () => {
  const cluster = await clusterAt(at(70));
  cluster.object.metadata.uid = "elsewhere";
  expect((await cluster.start(at(60))).serves()).toBe(false);
  expect((await cluster.start(at(70))).serves()).toBe(true);
  expect(cluster.record).toMatchObject({ origin: "copy", location: "elsewhere", ancestors: [{ location: "here" }] });
});

test.each([{ isConfirmed: false }, { mayBeFork: true }])("a late member with %o closes nobody", async (doubt) => {
  const cluster = await clusterAt(at(267));
  const late = await cluster.start(at(337, doubt));
  await cluster.pass(30, late);
  await late.keeper.finish();
  expect((await cluster.start(at(267))).serves()).toBe(true);
});

test("only a copy waits for all voters, until a consent names its own ConfigMap", async () => {
  const cluster = await clusterAt(at(70));
  const disk = at(80, { isConfirmed: false, awaits: ["pod-4"] });
  expect((await cluster.start(disk)).keeper.waitsForAllVoters()).toBe(false);
  cluster.annotate(`accept-loss.coracle.dev/store=${cluster.record.id}`);
  cluster.object.metadata.uid = "elsewhere";
  const member = await cluster.start(disk);
  await cluster.pass(600, member);
  expect([member.keeper.waitsForAllVoters(), member.keeper.missing()?.awaits]).toEqual([true, ["pod-4"]]);
  cluster.annotate(member.keeper.missing().consent);
  await cluster.pass(1, member);
  expect([member.keeper.waitsForAllVoters(), cluster.writes]).toEqual([false, 1]);
  member.disk = at(80, { isConfirmed: true });
  await cluster.pass(1, member);
  expect([cluster.record.origin, cluster.object.metadata.annotations]).toEqual(["copy", {}]);
});

test.each(["config", "forbidden", "not-found"] as const)("an empty disk serves at once after %s", async (failure) => {
  const cluster = await clusterAt(at(70));
  cluster.failure = failure;
  expect((await cluster.start(EMPTY)).serves()).toBe(true);
});

test("while the API server is away, a disk with data serves after 10 s, and an empty one after a peer has filled it", async () => {
  const cluster = await clusterAt(at(70));
  cluster.failure = "unreachable";
  const [full, empty] = [await cluster.start(at(70)), await cluster.start(EMPTY)];
  expect(full.serves()).toBe(false);
  await cluster.pass(10, full, empty);
  expect(full.serves()).toBe(true);
  await cluster.pass(600, full, empty);
  expect(empty.serves()).toBe(false);
  empty.disk = at(70);
  expect(empty.serves()).toBe(true);
});

test("when the API server is back, an old disk stops serving, and one that only lags does not", async () => {
  const cluster = await clusterAt(at(70));
  cluster.failure = "unreachable";
  const [old, lagging] = [await cluster.start(at(20)), await cluster.start(at(69))];
  await cluster.pass(11, old, lagging);
  cluster.failure = undefined;
  await cluster.pass(10, old, lagging);
  lagging.disk = at(70);
  await cluster.pass(10, old, lagging);
  expect([old.serves(), lagging.serves()]).toEqual([false, true]);
  expect([old.onClosed.mock.calls.length, lagging.onClosed.mock.calls.length]).toEqual([1, 0]);
});

test("a member that knows of a loss still waits after a restart without the API server", async () => {
  const cluster = await clusterAt(at(70));
  const lossFile = join(folder, "missing.json");
  await cluster.start(at(20), { lossFile });
  cluster.failure = "unreachable";
  const member = await cluster.start(at(20), { lossFile });
  await cluster.pass(60, member);
  expect(member.serves()).toBe(false);
  member.disk = at(70);
  await cluster.pass(1, member);
  expect([member.serves(), existsSync(lossFile)]).toEqual([true, false]);
});

test("five busy members write about once in 10 s, and idle ones never", async () => {
  const cluster = await clusterAt(at(1));
  const members = await Promise.all([1, 2, 3, 4, 5].map(() => cluster.start(at(1))));
  for (let position = 2; position <= 101; position++) {
    for (const member of members) member.disk = at(position);
    await cluster.pass(1, ...members);
  }
  expect([cluster.writes, cluster.record.position]).toEqual([11, 101]);
  await cluster.pass(100, ...members);
  expect(cluster.writes).toBe(11);
});

test("a new wallet, and a step back on purpose, are recorded at once", async () => {
  const cluster = new Cluster();
  const member = await cluster.start(at(70), { mayGoBack: true });
  member.disk = at(70, { holds: ["wallet 1"] });
  await cluster.pass(1, member);
  expect(cluster.record.holds).toEqual(["wallet 1"]);
  member.disk = at(60, { holds: ["wallet 1"] });
  await cluster.pass(1, member);
  expect(cluster.record.position).toBe(60);
});

test("a member that stops writes nothing into the ConfigMap of the next installation", async () => {
  const cluster = new Cluster();
  const member = await cluster.start(at(70));
  cluster.object = new Cluster().object;
  await member.keeper.finish();
  expect(cluster.object.data).toEqual({});
});

test("what a member gives up on purpose is not missed at its next start, but what it loses is", async () => {
  const cluster = new Cluster();
  const member = await cluster.start(at(0, { holds: ["taken back", "lost"] }));
  member.disk = at(0, { holds: [], released: ["taken back"] });
  await cluster.pass(1, member);
  expect((await cluster.start(EMPTY)).keeper.missing()?.reason).toBe("its volume lacks lost");
});

/** A disk that has left the first history after entry 12, and has as many entries as changes. */
const inHistory = (id: string, position: number, more: Partial<DiskState> = {}): DiskState =>
  at(position, {
    log: { store: "a", histories: [{ id, parent: "a", after: 12, origin: "start" }], index: position },
    ...more,
  });

test.each([30, 60])("a disk of an abandoned history waits, although it has reached position %i", async (position) => {
  const cluster = await clusterAt(inHistory("present", 30));
  const member = await cluster.start(inHistory("abandoned", position));
  await cluster.pass(30, member);
  expect(member.keeper.missing()?.reason).toBe("its disk has another history than the one that ran here last");
  expect(cluster.writes).toBe(1);
});

test("once a loss is accepted, the disks that were given up wait, even before the first write", async () => {
  const cluster = await clusterAt(inHistory("abandoned", 60));
  const member = await cluster.start(inHistory("present", 13));
  cluster.annotate(member.keeper.missing()?.consent as string);
  await cluster.pass(1, member);
  expect(member.serves()).toBe(true);
  expect((await cluster.start(inHistory("abandoned", 60))).serves()).toBe(false);
});

test("a disk that has gone on from all that the record knows serves", async () => {
  const cluster = await clusterAt(at(12, { log: { store: "a", histories: [], index: 12 } }));
  expect((await cluster.start(inHistory("later", 13))).serves()).toBe(true);
});

test("a restore opens the disk of an ancestor, once", async () => {
  const cluster = await clusterAt(at(70));
  await cluster.start(at(900, { store: "b", isRestored: true }));
  const member = await cluster.start(at(70));
  expect(member.serves()).toBe(false);
  const restored = at(1000, { replaces: member.keeper.recordId });
  member.disk = restored;
  await cluster.pass(1, member);
  expect([member.serves(), cluster.record.store, cluster.record.origin]).toEqual([true, "a", "restore"]);
  await cluster.start(at(1010));
  expect((await cluster.start(restored)).serves()).toBe(false);
});

test("a record of 0.4.0 gets the history, which counts only until 0.4.0 raises the position again", async () => {
  const cluster = await clusterAt(at(30));
  await cluster.start(inHistory("present", 30));
  expect((await cluster.start(inHistory("other", 40))).serves()).toBe(false);
  cluster.object.data.store = JSON.stringify({ ...cluster.record, position: 35 });
  expect((await cluster.start(inHistory("other", 40))).serves()).toBe(true);
});

/** A chain that shares its first 50 blocks with all others, and keeps those from `oldest` on. */
const branch = (name: string, position: number, oldest = 0): DiskState =>
  at(position, { hashAt: (height) => (height < oldest ? undefined : `${height > 50 ? name : "trunk"}-${height}`) });

/** The chain has gone back to block 50, and on to 70. */
async function clusterAfterLoss(): Promise<Cluster> {
  const cluster = await clusterAt(branch("abandoned", 100));
  const member = await cluster.start(branch("new", 50));
  cluster.annotate(member.keeper.missing().consent);
  await cluster.pass(2, member);
  member.disk = branch("new", 70);
  await cluster.pass(11, member);
  expect(cluster.record).toMatchObject({ origin: "accepted-loss", position: 70 });
  return cluster;
}

test.each([
  ["a longer abandoned branch", branch("abandoned", 100), false, true],
  ["one that has pruned the recorded block", branch("abandoned", 100, 90), false, true],
  ["a chain that only lags", branch("new", 60), false, false],
  ["the present branch", branch("new", 75), true, false],
])("after an accepted loss: %s", async (_, disk, serves, isKeptApart) => {
  const cluster = await clusterAfterLoss();
  const member = await cluster.start(disk);
  expect([member.serves(), member.keeper.mayBeOtherBranch()]).toEqual([serves, isKeptApart]);
});

test("an abandoned branch is still kept from its peers once they have overtaken it", async () => {
  const cluster = await clusterAfterLoss();
  const member = await cluster.start(branch("abandoned", 100));
  expect(member.keeper.mayBeOtherBranch()).toBe(true);
  await cluster.pass(2, member, await cluster.start(branch("new", 101)));
  expect([cluster.record.position, member.keeper.mayBeOtherBranch()]).toEqual([101, true]);
  expect(member.keeper.missing()).toMatchObject({ code: "other-history", reason: expect.stringMatching(/history/) });
});

test("a chain that is not kept from its peers may yet take their branch, so its disk is not given up", async () => {
  const member = await (await clusterAfterLoss()).start(branch("abandoned", 100));
  expect([member.serves(), member.keeper.missing().code]).toEqual([false, undefined]);
});

test("an operator can go back to an abandoned branch", async () => {
  const cluster = await clusterAfterLoss();
  const member = await cluster.start(branch("abandoned", 100));
  expect(member.keeper.missing().reason).toContain("another history");
  cluster.annotate(member.keeper.missing().consent);
  await cluster.pass(2, member);
  expect([member.serves(), member.keeper.mayBeOtherBranch()]).toEqual([true, false]);
});

test("a pruned block keeps no chain from serving that has never branched", async () => {
  const cluster = await clusterAt(branch("only", 70));
  expect((await cluster.start(branch("only", 100, 90))).serves()).toBe(true);
});

test("a block is not compared once an earlier release has raised the position", async () => {
  const cluster = await clusterAfterLoss();
  cluster.object.data.store = JSON.stringify({ ...cluster.record, position: 72 });
  expect((await cluster.start(branch("new", 75, 71))).serves()).toBe(true);
});

test("the record follows the reorg of a node that serves", async () => {
  const cluster = await clusterAt(branch("stale", 70));
  const member = await cluster.start(branch("stale", 70), { mayGoBack: true });
  member.disk = branch("best", 71);
  await cluster.pass(11, member);
  expect((await cluster.start(branch("best", 71), { mayGoBack: true })).serves()).toBe(true);
  expect((await cluster.start(branch("stale", 72), { mayGoBack: true })).serves()).toBe(false);
});

test("first data that an outage of the API server has kept from the record is recorded within a second of its end", async () => {
  const cluster = new Cluster();
  const member = await cluster.start(EMPTY);
  [cluster.failure, member.disk] = ["server", at(5)];
  await cluster.pass(3, member);
  cluster.failure = undefined;
  await cluster.pass(1, member);
  expect(cluster.record.position).toBe(5);
  expect((await cluster.start(at(70, { store: "b" }))).serves()).toBe(false);
});

test("a member that lacked the right to the ConfigMap at its start retries as quickly after a later outage", async () => {
  const cluster = new Cluster();
  cluster.failure = "forbidden";
  const member = await cluster.start(EMPTY);
  cluster.failure = undefined;
  await cluster.pass(11, member);
  [cluster.failure, member.disk] = ["server", at(5)];
  await cluster.pass(3, member);
  cluster.failure = undefined;
  await cluster.pass(1, member);
  expect(cluster.record.position).toBe(5);
});

test("a member that stops soon after an outage of the API server records its last position", async () => {
  const cluster = new Cluster();
  const member = await cluster.start(at(70));
  cluster.failure = "server";
  await cluster.pass(11, member);
  cluster.failure = undefined;
  await cluster.pass(1, member);
  member.disk = at(90);
  await member.keeper.finish();
  expect(cluster.record.position).toBe(90);
});
