import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import {
  checkedJson,
  compareMembers,
  DigestRequests,
  damageIn,
  judgeDigests,
  parseCheckedJson,
  Quarantine,
  unpaced,
} from "../src/integrity/index.ts";

it("checked JSON never gives another value after any flipped bit", () => {
  const fields = { term: 17, vote: "pod-1" };
  const text = checkedJson(fields);
  for (let bit = 0; bit < 8 * text.length; bit++) {
    const bytes = Buffer.from(text);
    bytes[bit >> 3] ^= 1 << (bit & 7);
    let read = {};
    try {
      read = parseCheckedJson(bytes.toString(), "meta.json");
    } catch (error) {
      if (damageIn(error)?.file === "meta.json") continue;
    }
    expect(read).toEqual(fields);
  }
});

describe("a comparison", () => {
  /** Each letter is a part, and `-` one for which the member does not answer. */
  const compare = (contents: Record<string, string>) => {
    const ask = async (members, cursor = "0") => {
      const part = Number(cursor);
      const partOf = (text) => ({ digest: text[part], next: part + 1 < text.length ? String(part + 1) : undefined });
      const answering = members.filter((member) => contents[member][part] !== "-");
      return { index: part, byMember: new Map(answering.map((member) => [member, partOf(contents[member])])) };
    };
    return compareMembers(ask, "a", ["b", "c"], unpaced);
  };

  it.each([
    ["equal members", { a: "xyz", b: "xyz", c: "xyz" }, { kind: "equal" }],
    ["a follower that differs", { a: "xyz", b: "x?z", c: "xyz" }, { kind: "outvoted", members: ["b"] }],
    ["a leader that lacks the last part", { a: "xy", b: "xyz", c: "xyz" }, { kind: "outvoted", members: ["a"] }],
    ["two members that are wrong in different parts", { a: "xy?", b: "?yz", c: "xyz" }, { kind: "undecided" }],
    ["two that differ while the third is away", { a: "xyz", b: "?yz", c: "x-z" }, { kind: "undecided" }],
  ])("judges %s", async (_, contents, verdict) => {
    expect(judgeDigests(await compare(contents), 3)).toMatchObject(verdict);
  });

  it("takes two of five for no majority", async () => {
    expect(judgeDigests(await compare({ a: "x", b: "x", c: "y" }), 5).kind).toBe("undecided");
  });

  it("digests exactly at the requested index, or not at all", async () => {
    const requests = new DigestRequests();
    let index = 3;
    const digest = () => ({ digest: `at ${index}` });
    const answer = requests.request(5, index, digest);
    while (index < 7) requests.applied(++index);
    expect(await answer).toEqual({ digest: "at 5" });
    expect(await requests.request(5, index, digest)).toBeUndefined();
  });
});

describe("quarantine", () => {
  const dir = tempDir(beforeEach, afterEach);
  const damage = { file: "state", problem: "a checksum does not match" };
  const restart = () => Quarantine.open(dir);

  it("moves nothing before the approval, and keeps the files of the newest repair", async () => {
    for (const content of ["first", "second"]) {
      await writeFile(join(dir, "state"), content);
      await (await restart()).markDamaged(damage);
      expect(await (await restart()).setAside(["state"])).toBeUndefined();
      await (await restart()).approve();
      const folder = await (await restart()).setAside(["state", "absent"]);
      await (await restart()).finish();
      expect(await readFile(join(folder, "state"), "utf8")).toBe(content);
    }
    expect(await readdir(join(dir, "quarantine"))).toEqual(["2"]);
    expect(await restart()).toMatchObject({ phase: undefined, repairs: 2, lastRepair: damage });
  });

  it("completes an interrupted move in the same folder", async () => {
    for (const name of ["state", "log"]) await writeFile(join(dir, name), "");
    const quarantine = await restart();
    await quarantine.markDamaged(damage);
    await quarantine.approve();
    await expect(quarantine.setAside(["state", "log/1"])).rejects.toThrow("ENOTDIR");
    await rm(join(dir, "log"));
    await mkdir(join(dir, "log/1"), { recursive: true });
    const folder = await (await restart()).setAside(["state", "log/1"]);
    expect((await readdir(folder, { recursive: true })).sort()).toEqual(["log", "log/1", "state"]);
  });
});
