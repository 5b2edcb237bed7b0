/** Real logs on real files that are old, damaged or different, and entries that can't be applied. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DamageError, damageIn, unpaced } from "@coracle/base/integrity";
import { copyVolume, tempDir, until } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { systemClock } from "../src/driver/clock.ts";
import { emptyMeta } from "../src/driver/meta-file.ts";
import { Storage } from "../src/driver/storage.ts";
import type { GuardedLogOptions } from "../src/index.ts";
import { FAST } from "./support/group.ts";
import { GuardedGroup, type GuardedMember, STATE_FILE } from "./support/guarded.ts";

const root = tempDir(beforeEach, afterEach);
let group: GuardedGroup;
afterEach(() => group.cutPower());

const FIRST = ["one", "two", "three"];
const ALL = [...FIRST, "four"];
const WITHOUT = "coracle.dev/in-sync-without";
const SKIP = "coracle.dev/skip-entry";

async function startGroup(size: number, options?: Partial<GuardedLogOptions>) {
  group = new GuardedGroup(root, size, options);
  await group.start({ listen: size > 1 });
  await group.holds([]);
  await group.write(...FIRST);
  const members = await group.holds(FIRST);
  for (const { machine } of members) await machine.flush();
  return members;
}

const replaceIn = (path: string, from: string, to: string) =>
  writeFileSync(path, readFileSync(path, "latin1").replace(from, to), "latin1");
const segmentOf = ({ dir }: GuardedMember) =>
  join(dir, "log/log", readdirSync(join(dir, "log/log")).find((name) => name.endsWith(".wal")) as string);
const repairs = (members: readonly GuardedMember[]) => members.map(({ guard }) => guard.quarantine.repairs);
const problemOf = ({ guard }: GuardedMember) => guard.problem()?.problem ?? "";

const DAMAGES = {
  "a changed state": ({ dir }: GuardedMember) => replaceIn(join(dir, STATE_FILE), "two", "twn"),
  "a changed entry": (member: GuardedMember) => replaceIn(segmentOf(member), "two", "twn"),
  "a lost tail": (member: GuardedMember) =>
    truncateSync(segmentOf(member), readFileSync(segmentOf(member)).indexOf("three")),
  "a deleted log": ({ dir }: GuardedMember) => rmSync(join(dir, "log/log"), { recursive: true }),
  "a changed meta file": ({ dir }: GuardedMember) => replaceIn(join(dir, "log/meta.json"), 'Seen":', 'Seen":1'),
  "a deleted meta file": ({ dir }: GuardedMember) => rmSync(join(dir, "log/meta.json")),
};

describe("volumes that are emptied under running members", () => {
  const empty = ({ dir }: GuardedMember) => {
    for (const name of readdirSync(dir)) rmSync(join(dir, name), { recursive: true });
  };

  it("a replica notices at its next write, and copies from the primary", async () => {
    const members = await startGroup(3);
    empty(members[2]);
    await group.write("four");
    await until(() => members[2].guard.quarantine.repairs === 1, "a repair");
    await group.holds(ALL);
  });

  it("a failed write of the meta file counts as damage if the log is gone", async () => {
    await startGroup(1);
    const dir = join(root, "other");
    const storage = await Storage.open(dir, { maxCommandBytes: 1024, cacheBytes: 1024 }, () => {});
    rmSync(dir, { recursive: true });
    mkdirSync(join(dir, "meta.json"), { recursive: true });
    const error = await storage.writeMeta(emptyMeta("id")).catch((error) => error);
    await storage.close();
    expect(damageIn(error)).toMatchObject({ problem: "the file is missing" });
  });

  it.each([1, 3])("a group of %i confirms no write if all are emptied", async (size) => {
    const members = await startGroup(size);
    members.forEach(empty);
    await expect(group.write("four")).rejects.toThrow();
    expect(problemOf(members[0])).toBe("the file is missing");
  });
});

describe("old volumes", () => {
  async function copyThenWrite(size: number) {
    await startGroup(size);
    await group.cutPower();
    for (const { dir } of group.members) copyVolume(dir, `${dir}.old`);
    await group.start();
    await group.write("four");
    return group.holds(ALL);
  }
  const putBack = ({ dir }: GuardedMember) => copyVolume(`${dir}.old`, dir);

  it("one that starts first waits for the intact member, and then catches up", async () => {
    const [old, intact] = await copyThenWrite(2);
    await group.cutPower();
    putBack(old);
    await old.start();
    await old.abstains(/in-sync-without/);
    await intact.start();
    expect((await group.holds(ALL))[0]).toBe(intact);
  });

  it("a write-off that was not needed is removed before it can give up writes", async () => {
    const [primary] = await startGroup(1);
    group.annotate(WITHOUT, primary.id);
    await expect.poll(() => group.lease.record?.annotations[WITHOUT]).toBeUndefined();
  });

  async function stopOneByOne(members: readonly GuardedMember[]) {
    for (const { log } of members.toReversed()) await log?.stop();
    await group.cutPower();
  }

  it("the member that stopped last is replaced by one that has all of its writes", async () => {
    const members = await copyThenWrite(2);
    await stopOneByOne(members);
    putBack(members[0]);
    await group.start();
    expect((await group.holds(ALL))[0]).toBe(members[1]);
  });

  it("if all are old and the Lease shows it, nobody leads until the operator gives the writes up", async () => {
    const members = await copyThenWrite(2);
    await stopOneByOne(members);
    members.forEach(putBack);
    await group.start();
    await members[0].abstains(new RegExp(`as the Lease shows.*${WITHOUT}=${members[0].id}`));
    group.annotate(WITHOUT, members[0].id);
    await group.holds(FIRST);
    expect(group.lease.record?.annotations[WITHOUT]).toBeUndefined();
  });
});

describe("damage", () => {
  it.each(Object.entries(DAMAGES))("%s is repaired when all start together", async (_, damage) => {
    const members = await startGroup(2, { minInSync: 2 });
    await group.cutPower();
    damage(members[0]);
    await group.start();
    await group.holds(FIRST);
    expect(repairs(members)).toEqual([1, 0]);
    expect(readdirSync(join(members[0].dir, "quarantine/1")).sort()).toEqual(["log", STATE_FILE]);
  });

  it.each(["a changed state", "a changed entry"] as const)(
    "a primary that scrubs %s hands over, and is repaired",
    async (name) => {
      const members = await startGroup(3);
      const [{ guard, log }] = members;
      DAMAGES[name](members[0]);
      await expect(guard.check(unpaced)).rejects.toThrow(/damaged/);
      expect([log?.canRead(), log?.refusal()?.code, log?.status().staleMs]).toEqual([false, "corrupt", Infinity]);
      await group.write("four");
      await group.holds(ALL);
      expect(repairs(members)).toEqual([1, 0, 0]);
    },
  );

  it("that is found while the member takes the Lease makes it release the Lease", async () => {
    const [primary, { election, guard, id }] = await startGroup(2);
    const { candidacy } = election;
    election.candidacy = (record) => {
      const answer = candidacy(record);
      if (!("abstain" in answer)) guard.onDamage({ file: STATE_FILE, problem: "a row is wrong" });
      return answer;
    };
    await expect(primary.log?.switchover(id)).rejects.toThrow();
    expect(repairs(await group.holds(FIRST))).toEqual([0, 1]);
  });

  it("that apply throws is repaired", async () => {
    const members = await startGroup(2);
    members[1].machine.apply = () => {
      throw new DamageError({ file: STATE_FILE, problem: "a row is wrong" });
    };
    await group.write("four");
    await group.holds(ALL);
    expect(repairs(members)).toEqual([0, 1]);
  });

  it("nothing is moved if the primary turns out to be damaged too, and ignoreDamage goes on", async () => {
    const members = await startGroup(2);
    members.forEach(DAMAGES["a changed entry"]);
    await expect(members[1].guard.check(unpaced)).rejects.toThrow(/damaged/);
    await until(() => members[0].guard.problem()?.state === "damaged", "the primary's scrub");
    await group.cutPower();
    expect(members.some(({ dir }) => existsSync(join(dir, "quarantine")))).toBe(false);
    await group.start({ ignoreDamage: true });
    await group.holds(FIRST);
  });

  it.each(Object.entries(DAMAGES).slice(1))("a lone member with %s opens only with ignoreDamage", async (_, damage) => {
    const [member] = await startGroup(1);
    await group.cutPower();
    group.lease.record = undefined;
    damage(member);
    await member.start({ listen: false });
    expect(await member.opened).toMatchObject({ code: "corrupt", message: expect.stringContaining(member.dir) });
    await member.crash();
    await member.start({ listen: false, ignoreDamage: true });
    await group.write("four");
    await group.holds(ALL);
  });
});

describe("the comparison", () => {
  it("finds equal digests while writes go on, and leaves out another digest version", async () => {
    const [{ guard }, other] = await startGroup(3);
    const writes: Promise<void>[] = [];
    await guard.check(async () => void writes.push(group.write("more")));
    await Promise.all(writes);
    expect(guard.digests().map(({ digest }) => digest)).toEqual(Array(3).fill(guard.digests()[0]?.digest));
    other.machine.digestVersion = 1;
    await guard.check(unpaced);
    expect(guard.digests()).toHaveLength(2);
  });

  it.each([
    ["the primary", 0],
    ["a replica", 1],
  ] as const)("repairs %s that is outvoted", async (_, wrong) => {
    const members = await startGroup(3);
    members[wrong].machine.list[2] = "wrong";
    await members[0].guard.check(unpaced);
    await group.holds(FIRST);
    expect(repairs(members)).toEqual([0, 0, 0].with(wrong, 1));
  });

  it("repairs neither of two members that differ, and reports it until they agree", async () => {
    const members = await startGroup(2);
    for (const [value, state] of [
      ["wrong", "diverged"],
      ["one", undefined],
    ] as const) {
      members[1].machine.list[0] = value;
      await members[0].guard.check(unpaced);
      expect(members.map(({ guard }) => guard.problem()?.state)).toEqual([state, state]);
    }
  });
});

describe("an entry that can't be applied", () => {
  const namedEntry = (member: GuardedMember) => /entry=(\d+:\d+)$/i.exec(problemOf(member))?.[1];

  it.each([1, 2])("is singled out and skipped on all, also on a later member (minInSync %i)", async (minInSync) => {
    const members = await startGroup(3, { minInSync });
    await expect(group.write("four", "poison", "five")).rejects.toMatchObject({ code: "indeterminate" });
    await until(() => members.some(namedEntry), "the entry's name");
    group.annotate(SKIP, members.map(namedEntry).find(Boolean) as string);
    const [, replica] = await group.holds([...ALL, "five"]);
    group.annotate(SKIP, "");
    await replica.crash();
    rmSync(replica.dir, { recursive: true });
    await replica.start();
    await group.holds([...ALL, "five"]);
  });

  it("is not skipped if a member has applied it", async () => {
    const [, replica] = await startGroup(2);
    replica.machine.poison = "four";
    await group.write("four");
    await until(() => namedEntry(replica) !== undefined, "the entry's name");
    group.annotate(SKIP, namedEntry(replica) as string);
    await until(() => /not skipped, because . has applied it/.test(problemOf(replica)), "the refusal");
  });

  it("is skipped on a lone member by skipEntry", async () => {
    const [member] = await startGroup(1);
    await expect(group.write("poison")).rejects.toThrow();
    const skipEntry = namedEntry(member);
    await group.cutPower();
    await member.start({ listen: false, skipEntry });
    await group.write("four");
    await group.holds(ALL);
    const { entries } = await member.log.readCommitted(1, 1000);
    expect(entries.map(({ command }) => String(command)).filter(Boolean)).toEqual(ALL);
  });
});

describe("a failure that is no damage", () => {
  let skippedMs = 0;
  const clock = { ...systemClock, now: () => systemClock.now() + skippedMs };

  /** Lets the time pass in steps of `stepMs`. */
  async function msUntilRestart(member: GuardedMember, stepMs: number): Promise<number> {
    await until(() => member.log?.refusal()?.code === "failed", "the halt");
    const [{ log }, haltedAt] = [member, clock.now()];
    await until(() => {
      if (member.log === log) skippedMs += stepMs;
      return member.log !== log;
    }, "the restart");
    return clock.now() - haltedAt;
  }

  it.each(["apply", "flush"] as const)("in %s ends with a restart", async (method) => {
    const [member] = await startGroup(1, { clock, timing: { ...FAST, compactMs: 20 } });
    member.machine[method] = () => {
      throw new RangeError("out of memory");
    };
    await group.write("four").catch(() => {});
    expect(await msUntilRestart(member, 1000)).toBeLessThan(600_000);
    await group.holds(ALL);
  });

  it("in the same entry again leaves the operator time to skip it", async () => {
    const [member] = await startGroup(1, { clock });
    await expect(group.write("poison")).rejects.toThrow();
    await msUntilRestart(member, 60_000);
    expect(await msUntilRestart(member, 60_000)).toBeGreaterThan(600_000);
  });
});

it("members confirm each other's clocks", async () => {
  const [{ log }] = await startGroup(2);
  await expect.poll(() => log?.time()).toMatchObject({ isConfirmed: true, witnesses: 1 });
});
