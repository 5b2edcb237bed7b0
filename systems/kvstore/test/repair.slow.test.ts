/** What a group does about a member with damaged or different data. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@coracle/testing";
import { expect, it } from "vitest";
import { callOnce } from "../src/client/client.ts";
import { storedValue } from "../src/store/encoding/value.ts";
import { openLmdb } from "../src/store/lmdb/lmdb-file.ts";
import { flipInRow } from "./support/pages.ts";
import { IDS, SupervisedGroup, targetOf } from "./support/supervised-group.ts";

const LONG = { timeout: 180_000 };
const NO_REPAIRS = Object.fromEntries(IDS.map((id) => [id, 0]));

async function groupWithData(flags: string[] = []) {
  const group = await SupervisedGroup.start(flags);
  const fileOf = (id: string) => join(group.processes.dirOf(id), "state", "data.mdb");
  await group.call("MSET", "key", "precious", "other", "1");
  await expect.poll(() => IDS.every((id) => readFileSync(fileOf(id)).includes("precious")), LONG).toBe(true);
  for (const id of IDS) await callOnce(targetOf(group.member(id)), "SNAPSHOT");
  return { group, fileOf };
}

it("a primary that reads damage hands over and is repaired, as is a member that differs", LONG, async () => {
  const { group, fileOf } = await groupWithData();
  const id = await group.settled();
  const dir = group.processes.dirOf(id);
  flipInRow(fileOf(id), "precious");
  await expect(callOnce(targetOf(group.member(id)), "KEYS", "*")).rejects.toThrow();
  expect(String(await group.call("GET", "key"))).toBe("precious");
  expect(await group.intact()).toEqual({ ...NO_REPAIRS, [id]: 1 });
  expect(existsSync(join(dir, "quarantine/1/state/data.mdb"))).toBe(true);

  await group.stop(id, "SIGTERM");
  const lmdb = openLmdb(join(dir, "state"));
  lmdb.transact(() => lmdb.tables[0].put(Buffer.from("key"), storedValue(Buffer.from("has a right checksum"))));
  await lmdb.close();
  group.run(id);
  expect(await group.intact()).toEqual({ ...NO_REPAIRS, [id]: 2 });
  await group.promote(id);
  expect(String(await group.call("GET", "key"))).toBe("precious");
});

it("if all members are damaged, each names its file and keeps it, until the operator accepts that", LONG, async () => {
  const flags: string[] = [];
  const { group, fileOf } = await groupWithData(flags);
  await group.killAll();
  for (const id of IDS) flipInRow(fileOf(id), "precious");
  group.run(...IDS);
  for (const id of IDS)
    await eventually(async () =>
      expect((await group.report(id)).problem).toMatchObject({ state: "damaged", file: fileOf(id) }),
    );
  expect(group.processes.members).toEqual([]);
  await group.killAll();
  flags.push("--ignore-damage");
  group.run(...IDS);
  expect(String(await group.call("GET", "other"))).toBe("1");
  await expect(group.callOnce("GET", "key")).rejects.toThrow(/^MISCONF/);
});

it("a member whose lock file is zeroed while it runs comes back by itself", LONG, async () => {
  const { group, fileOf } = await groupWithData();
  const id = await group.settled();
  const { run } = await group.report(id);
  writeFileSync(join(fileOf(id), "../lock.mdb"), Buffer.alloc(4096), { flag: "r+" });
  await group.call("SET", "later", "1");
  await eventually(
    () => group.report(id),
    (report) => report.run !== run,
  );
  await group.intact();
  await group.promote(id);
  expect(String(await group.call("MGET", "key", "later"))).toBe("precious,1");
});
