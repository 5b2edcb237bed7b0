/** Real members whose files are damaged, cut or replaced by older ones. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Damage, damageIn, findLostMajority, unpaced } from "@coracle/base/integrity";
import { copyVolume, dataFiles, eventually, until } from "@coracle/testing";
import { afterEach, describe, expect, it } from "vitest";
import type { Entry, RaftOptions } from "../src/index.ts";
import { bytes, Group } from "./support/group.ts";
import { ListMachine } from "./support/machine.ts";

const TIMING = { tickMs: 10, heartbeatMs: 20, electionMs: 200, requestMs: 30_000, startWaitMs: 60_000 };
const SNAPSHOTS = { limits: { snapshotEntries: 10, retainEntries: 1 } };

let group: Group;
let written: string[];
let logged: string[];
afterEach(() => group.close());

async function open(size: number, options: Partial<RaftOptions> = {}): Promise<[number, number, number]> {
  [written, logged] = [[], []];
  const log = (fields: object, message: string) => void logged.push(`${message} ${JSON.stringify(fields)}`);
  const logger = { debug() {}, info: log, warn: log, error: log };
  const timing = size === 1 ? { ...TIMING, electionMs: 30 } : TIMING;
  group = await Group.open(size, { timing, logger, selfRepair: true, ...options });
  await write(20);
  await untilWhole();
  return [await group.leader(), ...(await group.followers())] as [number, number, number];
}

async function write(count: number): Promise<void> {
  const { raft } = group.get(await group.leader());
  for (let i = 0; i < count; i++) {
    const command = `command ${written.length};`;
    await raft.propose(bytes(command));
    written.push(command);
  }
}

const untilWhole = () =>
  eventually(() => {
    for (const { raft, machine } of group.all)
      expect([machine.list, raft.integrity.problem(), raft.status().isRecovering]).toEqual([written, undefined, false]);
  });

const dirOf = (member: number) => join(group.dir, String(member));
const fileOf = (member: number, end: string) =>
  dataFiles(dirOf(member)).findLast((path) => path.endsWith(end)) as string;
const integrityOf = (member: number) => group.get(member).raft.integrity;
const contentOf = (member: number) => dataFiles(dirOf(member)).map((path) => [path, readFileSync(path, "base64")]);
const crashAll = () => Promise.all([...group.members.keys()].map((member) => group.crash(member)));

function overwrite(file: string, text: string, length = 1): void {
  const content = readFileSync(file);
  const at = content.indexOf(text);
  writeFileSync(file, content.fill(0, at, Math.min(at + length, content.length)));
}

/** Proposals fail once their member has had no leader for several election timeouts. */
async function expectNoElection(members: readonly number[], startWaitMs: number, reason = ""): Promise<void> {
  for (const member of members)
    await group.start(member, { timing: { ...TIMING, electionMs: 50, requestMs: 400, startWaitMs } });
  await expect(group.all[0]?.raft.propose(bytes("x"))).rejects.toMatchObject({ code: "no-leader" });
  for (const member of members) expect(integrityOf(member).warnings().join()).toContain(reason);
  await crashAll();
}

/** Leaves all stopped. Only `a` has the last writes: `c` was down, and the volume of `b` is from before them. */
async function withOldVolume(): Promise<[number, number, number]> {
  const [a, b, c] = await open(3);
  await group.crash(c);
  copyVolume(dirOf(b), dirOf(9));
  await write(5);
  await untilWhole();
  await crashAll();
  copyVolume(dirOf(9), dirOf(b));
  return [a, b, c];
}

describe("at a start", () => {
  it("a member that lost its log's end elects nobody, and is repaired once the intact one is back", async () => {
    const [a, b, c] = await open(3);
    await group.crash(c);
    await write(20);
    await crashAll();
    overwrite(fileOf(b, ".wal"), "command 25;", Infinity);
    const damaged = contentOf(b);
    await expectNoElection([c, b], 10);
    expect(contentOf(b)).toEqual(damaged);
    for (const member of [b, c, a]) await group.start(member);
    await untilWhole();
    expect([a, b, c].map((member) => integrityOf(member).repairs)).toEqual([0, 1, 0]);
    expect(existsSync(join(dirOf(b), "quarantine/1/log"))).toBe(true);
  });

  it.each([
    [3, ".snapshot"],
    [3, ".wal"],
    [2, ".wal"],
  ])("one of %i members that lost its %s file copies anew", async (size, end) => {
    const [, follower] = await open(size, { limits: { ...SNAPSHOTS.limits, segmentBytes: 200 } });
    // Until the log alone is not enough.
    while (dataFiles(dirOf(follower)).some((path) => /\/0*1\.wal$/.test(path))) await write(5);
    await group.crash(follower);
    rmSync(fileOf(follower, end));
    await group.start(follower);
    await untilWhole();
    expect(integrityOf(follower).repairs).toBe(1);
  });

  it("a damaged member is refused unless its program has asked for self-repair", async () => {
    const [, follower] = await open(3, { selfRepair: undefined });
    await group.crash(follower);
    overwrite(fileOf(follower, ".wal"), "command 5;");
    const damaged = contentOf(follower);
    await expect(group.start(follower)).rejects.toMatchObject({ code: "corrupt" });
    expect(contentOf(follower)).toEqual(damaged);
  });

  it("a follower with an old volume is noticed by both sides, and catches up", async () => {
    const [, follower] = await open(3);
    copyVolume(dirOf(follower), dirOf(9));
    await write(5);
    await untilWhole();
    await group.crash(follower);
    copyVolume(dirOf(9), dirOf(follower));
    await group.start(follower);
    await untilWhole();
    expect(logged.join()).toContain("a follower has lost entries");
    expect(integrityOf(follower).lastRepair?.problem).toContain("had acknowledged");
  });

  it("an old volume and a lagging member wait for the member that has everything", async () => {
    const [a, b, c] = await withOldVolume();
    await expectNoElection([b, c], 60_000, "waits for an answer of pod-");
    for (const member of [b, c, a]) await group.start(member);
    await untilWhole();
  });

  it("a member that comes too late for that keeps its committed entries, and says so", async () => {
    const [a, b, c] = await withOldVolume();
    for (const member of [b, c]) await group.start(member, { timing: { ...TIMING, startWaitMs: 10 } });
    await group.leader();
    await group.start(a);
    await until(() => integrityOf(a).problem()?.state === "diverged");
    await crashAll();
    const { machine } = await group.start(a);
    expect(integrityOf(a).problem()?.state).toBe("diverged");
    await eventually(() => expect(machine.list).toEqual(written));
  });

  it("members that are all damaged change nothing; told to ignore it, they keep the longest readable log", async () => {
    await open(3);
    await crashAll();
    for (const member of [1, 2, 3]) overwrite(fileOf(member, ".wal"), `command ${5 * member};`);
    const damaged = [1, 2, 3].map(contentOf);
    await expectNoElection([1, 2, 3], 10, "it has lost data");
    expect([1, 2, 3].map(contentOf)).toEqual(damaged);
    for (const member of [1, 2, 3]) await group.start(member, { ignoreDamage: true });
    written.length = 15;
    await untilWhole();
    await group.crash(1);
    await group.start(1);
    expect(integrityOf(1).warnings().join()).toMatch(/acknowledged writes may be missing.*salvaged-/);
  });

  it("members whose last writes are all torn log that, and elect a leader", async () => {
    await open(3);
    await crashAll();
    for (const member of [1, 2, 3]) {
      const content = readFileSync(fileOf(member, ".wal"));
      const end = content.findLastIndex((byte) => byte !== 0) + 1;
      writeFileSync(fileOf(member, ".wal"), Buffer.concat([content.subarray(0, end), bytes("half a record")]));
      await group.start(member);
    }
    await untilWhole();
    expect(logged.filter((line) => line.includes("half-written"))).toHaveLength(3);
  });
});

describe("with three of five members damaged", () => {
  async function restartDamaged(members: readonly number[]) {
    await crashAll();
    for (const member of members) overwrite(fileOf(member, ".wal"), `command ${member};`);
    for (const member of [1, 2, 3, 4, 5]) await group.start(member);
    const reports = [1, 2, 3, 4, 5].map((each) => ({ member: `${each}`, election: integrityOf(each).election?.() }));
    const found = findLostMajority(reports);
    await crashAll();
    for (const member of [1, 2, 3, 4, 5]) await group.start(member, { ignoreDamage: true });
    return found;
  }

  it("the reports show that the intact ones have every write, and ignoreDamage loses none", async () => {
    await open(5);
    expect(await restartDamaged([1, 2, 3])).toMatchObject({ intact: ["4", "5"], complete: ["4", "5"] });
    await untilWhole();
  });

  it("the reports promise nothing if only the damaged ones had the last write", async () => {
    await open(5);
    for (const member of [4, 5]) await group.leave(member);
    await write(1);
    expect(await restartDamaged([1, 2, 3])).toMatchObject({ intact: ["4", "5"], complete: [] });
    written.pop();
    await untilWhole();
  });
});

describe("when folders are deleted under running members", () => {
  const remove = (member: number) => rmSync(dirOf(member), { recursive: true, maxRetries: 5 });
  const restartAll = async () => {
    const members = [...group.members.keys()];
    await crashAll();
    for (const member of members) await group.start(member);
  };

  it.each([
    [1, {}],
    [1, SNAPSHOTS],
    [3, SNAPSHOTS],
  ])("a write that all %i confirm afterwards survives a crash, with all before it", async (size, options) => {
    await open(size, options);
    for (const member of group.members.keys()) remove(member);
    await write(1);
    await untilWhole();
    await restartAll();
    await untilWhole();
    for (const { raft } of group.all) expect(raft.integrity.repairs).toBeGreaterThan(0);
  });

  it("an idle member writes its files anew without waiting for a scrub", async () => {
    await open(1, SNAPSHOTS);
    remove(1);
    await until(() => integrityOf(1).repairs > 0);
    await untilWhole();
    await restartAll();
    await untilWhole();
  });

  it("a member that can't write them anew confirms nothing and says so, until it can", async () => {
    await open(1);
    remove(1);
    // A folder in its place keeps the identity from being written.
    const obstacle = join(dirOf(1), "member.json");
    mkdirSync(obstacle, { recursive: true });
    const writing = write(1);
    await until(() => integrityOf(1).problem()?.remedy !== undefined);
    expect([written.length, integrityOf(1).problem()?.state]).toEqual([20, "repairing"]);
    rmSync(obstacle, { recursive: true });
    await writing;
    await untilWhole();
    await restartAll();
    await untilWhole();
  });
});

describe("while a member runs", () => {
  it.each([".wal", ".snapshot", "member.json"])(
    "a damaged or deleted %s is written anew, even by a lone member",
    async (end) => {
      await open(1, SNAPSHOTS);
      for (const damage of [(file: string) => writeFileSync(file, "garbage"), rmSync]) {
        await group.crash(1);
        await group.start(1, { limits: {} });
        await write(2);
        const file = fileOf(1, end);
        damage(file);
        const found = (await integrityOf(1).check(unpaced).catch(damageIn)) as Damage;
        expect(found.file).toBe(file);
        integrityOf(1).onDamage(found);
        await write(5);
        await untilWhole();
      }
      await group.crash(1);
      await group.start(1);
      await untilWhole();
      expect(integrityOf(1).repairs).toBe(2);
    },
  );

  it("a leader that has sent a damaged snapshot blames its own disk, and sends a new one", async () => {
    await open(1, SNAPSHOTS);
    await group.crash(1);
    const { raft } = await group.start(1, { limits: {} });
    const file = fileOf(1, ".snapshot");
    overwrite(file, "command 3;");
    await group.start(2);
    await raft.changeMembers({ kind: "add-learner", member: await group.describe(2) });
    await untilWhole();
    expect(raft.integrity.lastRepair?.file).toBe(file);
    expect(logged.join()).not.toContain(dirOf(2));
  });
});

describe("the comparison of members", () => {
  it("finds them equal while clients write", async () => {
    const [leader] = await open(3);
    await Promise.all([write(30), integrityOf(leader).check(unpaced)]);
    const [own, ...others] = integrityOf(leader)
      .digests()
      .map(({ digest }) => digest);
    expect(others).toEqual([own, own]);
  });

  it.each([
    ["leader", 0],
    ["follower", 1],
  ] as const)("stops a %s that is outvoted, whose next start copies anew", async (_, position) => {
    const members = await open(3);
    const victim = members[position];
    group.get(victim).machine.list[12] = "wrong";
    await integrityOf(members[0]).check(unpaced);
    expect(group.get(victim).raft.refusal()?.code).toBe("corrupt");
    await group.leave(victim);
    await group.start(victim);
    await untilWhole();
    expect(integrityOf(victim).repairs).toBe(1);
  });

  it("repairs nobody if no majority agrees", async () => {
    const [a, b, c] = await open(3);
    group.get(b).machine.list[1] = "wrong";
    group.get(c).machine.list[18] = "wrong";
    await integrityOf(a).check(unpaced);
    expect(integrityOf(a).problem()?.state).toBe("diverged");
    expect(group.all.flatMap(({ raft }) => raft.refusal() ?? [])).toEqual([]);
  });
});

it("an entry that stops the state machine is named, skipped when told, and stays skipped for all", async () => {
  class Fragile extends ListMachine {
    override apply(entries: readonly Entry[]) {
      if (entries.some(({ command }) => String(command) === "poison")) throw new RangeError("a defect");
      return super.apply(entries);
    }
  }
  const restart = async (options: Partial<RaftOptions> = {}) => {
    await group.crash(1);
    return (await group.start(1, { stateMachine: new Fragile(), ...options })).raft;
  };
  await open(1);
  const first = await restart();
  await Promise.allSettled(["before", "poison", "after"].map((text) => first.propose(bytes(text))));
  const second = await restart();
  await until(() => second.refusal());
  const [, entry = ""] = /at entry (\d+-\w+)/.exec(String(second.refusal())) ?? [];
  await restart({ skipEntries: [entry] });
  await until(() => logged.join().includes("skipped an entry as told"));
  const last = await restart();
  await group.start(2, { stateMachine: new Fragile() });
  await last.changeMembers({ kind: "add-learner", member: await group.describe(2) });
  written.push("before", "after");
  await untilWhole();
  expect(last.status().skippedEntries).toEqual([entry]);
});
