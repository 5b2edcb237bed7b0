/** Real processes, one of which has a bad or a wrong volume. `DAMAGE_SEEDS=200` runs more seeds. */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { crc32 } from "node:zlib";
import { INTEGRITY_PATH, type IntegrityReport, VERIFY_PATH } from "@coracle/base/integrity";
import { verifyMembers } from "@coracle/drill";
import { Random } from "@coracle/sim";
import {
  copyVolume,
  damageFile,
  damageSeeds,
  dataFiles,
  eventually,
  FILE_DAMAGES,
  tempDir,
  until,
} from "@coracle/testing";
import { afterAll, afterEach, beforeEach, expect, it } from "vitest";
import { withTime } from "../src/store/command-time.ts";
import { encodeCommand } from "../src/store/commands.ts";
import type { MemberProcess, ProcessGroup } from "../src/testing/process-group.ts";
import { processGroup } from "./process-group.ts";

const NAMES = ["w-0", "w-1", "w-2"];
const TEST_MS = 120_000;

const dir = tempDir(beforeEach, afterEach);
const tally: Record<string, number> = {};
let group: ProcessGroup;
let env: Record<string, string>;
let acknowledged: string[];

afterEach(async ({ task }) => {
  if (task.result?.state === "fail") for (const { output } of group.members) console.log(output().slice(-4000));
  await group[Symbol.asyncDispose]();
});
afterAll(() => console.table(Object.fromEntries(Object.entries(tally).sort())));

async function open(size = 3): Promise<void> {
  // With so little memory, a member writes a snapshot after 2 MiB at the latest.
  env = { MEMORY_LIMIT_MIB: "128", START_WAIT: "60s" };
  acknowledged = [];
  group = processGroup({ dir, size, env });
  await group.startAll();
  await write(10);
}

const memberOf = (name: string) => group.members.find((each) => each.name === name) as MemberProcess;
const kill = (names: readonly string[]) => Promise.all(names.map((name) => memberOf(name)?.kill("SIGKILL")));
const start = (names: readonly string[]) => Promise.all(names.map((name) => group.start(name)));
const leaderName = async () => (await group.until(({ leader }) => leader !== null)).leader?.name as string;
const logOf = (name: string) => dataFiles(group.dirOf(name)).findLast((path) => path.endsWith(".wal")) as string;
const reportOf = (name: string): Promise<IntegrityReport> => askJson(name, INTEGRITY_PATH);

const ask = (name: string, path: string, init: RequestInit = {}) =>
  fetch(`http://${memberOf(name).address}${path}`, { ...init, signal: AbortSignal.timeout(10_000) });

async function askJson(name: string, path: string, init?: RequestInit) {
  const response = await ask(name, path, init);
  if (!response.ok) throw new Error(`${name}: ${await response.text()}`);
  return response.json();
}

const put = (key: string, body: string) =>
  eventually(async () => askJson(await leaderName(), `/v1/kv/${key}`, { method: "PUT", body }));

async function write(count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const value = `value ${1000 + acknowledged.length}`;
    await put(`key-${1000 + acknowledged.length}`, value);
    acknowledged.push(value);
  }
}

const verify = () =>
  verifyMembers(
    group.members.map(({ name }) => ({
      name,
      report: () => reportOf(name),
      requestCheck: () => askJson(name, VERIFY_PATH, { method: "POST" }),
    })),
    { pollMs: 20 },
  );

/** A member may refuse for a while, but its first answer must be right. */
async function expectAllWrites(): Promise<void> {
  const check = async ({ name }: MemberProcess) => {
    const { kvs } = await eventually(() => askJson(name, "/v1/kv/key-?prefix"));
    expect(
      kvs.map(({ value }) => value),
      name,
    ).toEqual(acknowledged);
  };
  await Promise.all(group.members.map(check));
}

/** Resolves with the members that have had a repair. */
async function untilIntact(): Promise<string[]> {
  for (const { name } of group.members)
    await eventually(
      () => ask(name, "/healthz/ready"),
      ({ ok }) => ok,
    );
  const { members } = await eventually(verify, ({ verdict }) => verdict === "intact");
  await expectAllWrites();
  return members.filter(({ repairs }) => repairs).map(({ name }) => name);
}

it.each(damageSeeds(4))(
  "seed %i: damage to one member loses nothing, and needs no operator",
  { timeout: TEST_MS },
  async (seed) => {
    const random = new Random(seed);
    const kind = random.pick([...FILE_DAMAGES, "old-volume"] as const);
    const moment = random.pick(["restart", "outage", ...(kind === "old-volume" ? [] : ["running"])]);
    await open();
    const leader = await leaderName();
    const [follower, lagging] = NAMES.filter((name) => name !== leader) as [string, string];
    const victim = random.pick([leader, follower]);
    const volume = group.dirOf(victim);
    await expectAllWrites();
    if (kind === "old-volume") copyVolume(volume, `${volume}.old`);
    if (random.chance(0.7)) {
      for (let i = 0; i < 4; i++) await put("large", "x".repeat(530_000));
      await until(() => dataFiles(volume).some((path) => path.endsWith(".snapshot")));
    }
    // Then only one other member has the last writes.
    if (moment === "outage") await kill([lagging]);
    await write(10);
    await kill({ restart: [victim], outage: NAMES }[moment] ?? []);

    const files = dataFiles(volume).filter((path) => !path.endsWith(".new"));
    const file = random.pick(random.chance(0.5) ? files : files.filter((path) => /\.(wal|snapshot)$/.test(path)));
    if (kind === "old-volume") copyVolume(`${volume}.old`, volume);
    else damageFile(file, kind, random);

    await start(NAMES);
    await expectAllWrites();
    await write(3);
    const repaired = await untilIntact();
    expect(repaired.filter((name) => name !== victim)).toEqual([]);
    // The files must be whole now, and not only the memory.
    const { repairs } = await reportOf(victim);
    await kill([victim]);
    await start([victim]);
    await untilIntact();
    expect((await reportOf(victim)).repairs).toBe(repairs);
    const what = kind === "old-volume" ? kind : `${kind} of ${basename(file).replace(/^[0-9a-f]+\./, "")}`;
    const outcome = `${what}: ${repairs > 0 ? "repaired" : "whole without a repair"}`;
    tally[outcome] = (tally[outcome] ?? 0) + 1;
  },
);

it("swapped volumes take part under their new pods' names; a copy of a volume in use is refused", {
  timeout: TEST_MS,
}, async () => {
  await open();
  await kill(NAMES);
  for (const [from, to] of [
    ["w-0", "spare"],
    ["w-1", "w-0"],
    ["spare", "w-1"],
  ])
    renameSync(group.dirOf(from), group.dirOf(to));
  await start(NAMES);
  await group.until(({ members }) => members.length === 3);
  for (const name of NAMES)
    await eventually(async () => {
      const { self, members } = await askJson(name, "/v1/cluster");
      expect(members).toContainEqual(expect.objectContaining({ id: self.id, name, address: memberOf(name).address }));
    });
  expect(await untilIntact()).toEqual([]);
  expect(memberOf("w-0").output()).toMatch(/this volume belonged to another pod/);

  await kill(["w-2"]);
  copyVolume(group.dirOf("w-1"), group.dirOf("w-2"));
  const copy = await group.start("w-2");
  await until(() => copy.child.exitCode && copy.output().includes("a copy of the one that w-1 uses"));
});

it("a leader that alone has skipped an entry is outvoted, and repairs itself without a restart", {
  timeout: TEST_MS,
}, async () => {
  await open();
  await expectAllWrites();
  await kill(["w-0"]);
  const log = readFileSync(logOf("w-0"));
  const command = encodeCommand("put", { key: "key-1005", value: Buffer.from("value 1005") });
  const fields = command.subarray(1);
  expect(log.includes(fields)).toBe(true);
  const end = log.indexOf(fields) + fields.length;
  // With the proposal's id and time. Only the index at which this checksum fits is skipped.
  const checksum = crc32(log.subarray(end - withTime(command, 1).length - 12, end))
    .toString(16)
    .padStart(8, "0");
  env.SKIP_ENTRIES = Array.from({ length: 40 }, (_, index) => `${index}-${checksum}`).join();
  const skipping = await group.start("w-0");
  await until(() => skipping.output().includes("skipped an entry as told"));
  await kill(["w-0"]);
  delete env.SKIP_ENTRIES;
  const { pid } = await group.start("w-0");
  await eventually(async () => {
    await ask("w-1", "/v1/leader", { method: "POST", body: '{"to":"w-0"}' });
    expect(await leaderName()).toBe("w-0");
  });
  expect(await untilIntact()).toEqual(["w-0"]);
  expect(memberOf("w-0").pid).toBe(pid);
  expect(await (await ask("w-0", "/metrics")).text()).toContain("whitewater_data_repairs_total 1");
});

it.each([1, 3])(
  "%i members without an intact copy name the file and serve nothing, until told to",
  { timeout: TEST_MS },
  async (size) => {
    const names = NAMES.slice(0, size);
    await open(size);
    await expectAllWrites();
    await kill(names);
    for (const name of names)
      writeFileSync(logOf(name), readFileSync(logOf(name), "latin1").replace("value 1007", "value 1OO7"), "latin1");
    await start(names);
    for (const name of names) {
      await eventually(async () =>
        expect((await reportOf(name)).problem).toMatchObject({ state: "damaged", file: logOf(name) }),
      );
      for (const path of ["/healthz/ready", "/v1/snapshot", "/v1/kv/key-1001?stale"])
        expect((await ask(name, path)).status, path).toBe(503);
      expect((await ask(name, "/healthz/live")).ok).toBe(true);
    }
    expect(await Promise.all(group.members.map((member) => member.kill("SIGTERM")))).toEqual(names.map(() => 0));
    env.IGNORE_DAMAGE = "true";
    await start(names);
    acknowledged.length = 7;
    await untilIntact();
  },
);
