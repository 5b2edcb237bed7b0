/** Settings that are read from the files of a ConfigMap or Secret, at every step of a kubelet's update. */
import { mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readTextSync } from "@coracle/base/text";
import { beforeEach, expect, it } from "vitest";
import { readShardSettings } from "../src/node/sharding/shard-settings.ts";
import { lockedWithout, passwordsFrom, passwordsOf } from "../src/server/passwords.ts";
import { tempDir } from "./support/fixtures.ts";

let dir: string;
beforeEach(() => {
  dir = tempDir();
});

const files = () => ({ shardsFile: join(dir, "SHARDS"), membersPerShardFile: join(dir, "MEMBERS_PER_SHARD") });

/** What a kubelet does before it links each new key into the volume. */
function publish(version: string, data: Record<string, string>) {
  mkdirSync(join(dir, version));
  for (const [key, text] of Object.entries(data)) writeFileSync(join(dir, version, key), text);
  symlinkSync(version, join(dir, "..data_tmp"));
  renameSync(join(dir, "..data_tmp"), join(dir, "..data"));
}

it("SHARDS and MEMBERS_PER_SHARD are read from the same version of the ConfigMap", () => {
  publish("..1", {});
  expect(readShardSettings(files())).toEqual({});
  publish("..2", { SHARDS: "2", MEMBERS_PER_SHARD: "1" });
  for (const key of ["SHARDS", "MEMBERS_PER_SHARD"]) {
    symlinkSync(join("..data", key), join(dir, key));
    expect(readShardSettings(files())).toEqual({ shards: 2, membersPerShard: 1 });
  }
});

it("the settings of shards are read again if the ConfigMap is updated between the two files", () => {
  publish("..1", { SHARDS: "2", MEMBERS_PER_SHARD: "1" });
  const updates = [() => publish("..2", { SHARDS: "4", MEMBERS_PER_SHARD: "5" })];
  const readAndUpdate = (path: string) => {
    const text = readTextSync(path);
    updates.pop()?.();
    return text;
  };
  expect(readShardSettings(files(), readAndUpdate)).toEqual({ shards: 4, membersPerShard: 5 });
});

it("MEMBERS_PER_SHARD has its default if the file is missing, but not if it is unreadable", () => {
  writeFileSync(files().shardsFile, "2\r\n");
  expect(readShardSettings(files())).toEqual({ shards: 2 });
  mkdirSync(files().membersPerShardFile);
  expect(readShardSettings(files())).toEqual({ problem: expect.stringContaining("EISDIR") });
});

it("a server refuses to start if its password file is unreadable", () => {
  expect(passwordsFrom(join(dir, "missing"), [])()).toEqual([]);
  expect(passwordsFrom(dir, ["from the variable"])()).toEqual(["from the variable"]);
  expect(() => passwordsFrom(dir, [])).toThrow(/can't be read.*EISDIR/);
});

it("passwords stay valid if their file disappears before the first client comes", () => {
  const file = join(dir, "password");
  writeFileSync(file, "secret\n");
  const passwords = passwordsFrom(file, []);
  rmSync(file);
  expect(passwords()).toEqual(["secret"]);
});

it("a line of white space is no password, and white space around one is warned of", () => {
  const [file, warnings] = [join(dir, "password"), [] as string[]];
  writeFileSync(file, " \nsecret \n\t\r\n");
  expect(passwordsFrom(file, [], (message) => warnings.push(message))()).toEqual(["secret "]);
  expect(warnings).toEqual([expect.stringContaining("begins or ends with white space")]);
});

it("white space alone neither opens the store nor logs anybody in", () => {
  const file = join(dir, "password");
  const running = passwordsFrom(file, []);
  writeFileSync(file, " \n");
  expect(running()).toEqual([expect.stringMatching(/^\S{36}$/)]);
  expect(() => passwordsFrom(file, [])).toThrow("only white space");
  expect(() => passwordsOf(" ", undefined)).toThrow("only white space");
});

it("a store that requires a password is locked until it has one", () => {
  const set: string[] = [];
  const passwords = lockedWithout(() => set);
  expect(passwords()).toHaveLength(1);
  set.push("secret");
  expect(passwords()).toEqual(["secret"]);
});
